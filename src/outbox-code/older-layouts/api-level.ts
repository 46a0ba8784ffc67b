/** Finds the API level of code that has none recorded: that of releases 0.1 to 0.3, and flat code with edits. */
import type { ServiceConfig } from '../../core/config.js';
import { API_LEVEL } from '../../workspace/generated.js';
import type { Workspace } from '../../workspace/workspace.js';
import { findCodeFile } from '../common/language.js';
import { classFile } from '../common/php-layout.js';

export type CodeOwner = Pick<ServiceConfig, 'root' | 'outbox' | 'runtime' | 'orm'>;

/** From this level on, each of the files has the text, provided that the file `beside` exists. */
type Sign = readonly [level: number, files: readonly string[], text: RegExp, beside?: string];

const LIBRARY: readonly Sign[] = [
  [3, ['capture'], /notesSend|shared\/bus|@outboxify\/runtime\//],
  [3, ['buses/message'], /hashedAt/],
  [5, ['buses/event-id'], /isQuiet/],
  [6, ['legacy-send'], /wasCalled|followConfirm|@outboxify\/runtime\//],
];

/** The folder `runtime/` came with level 3. */
const NODE: readonly Sign[] = [
  // PostgreSQL's client has the same file name, and did not change.
  [4, ['pool/client'], /\bprepare\b|^(?![^]*mysql)/i],
  [4, ['pool/lease'], /BorrowerSettings/],
  [4, ['pool/mongodb-client'], /BulkOp/],
  [4, ['pool/postgres-js'], /[.']file\b/],
  [5, ['scope'], /\bquiet\b/],
  [5, ['message-id'], /eventFor/],
  [6, ['scope'], /findRecoveredSends|dualPublish/],
  [7, ['scope'], /\bdualPublish\b/],
  [7, ['capture'], /'withdrawn'/],
  [8, ['capture'], /findUnscoped/],
  [8, ['rows'], /readDeliveryNote/],
  [9, ['pool/activate'], /installHooks/],
  [10, ['output/install'], /OUTBOX_NODE_HOOKS/],
];

const FLAT_NODE: readonly Sign[] = [
  [2, ['rows'], /[{,]\s+delivery\b/, 'delivery-column'],
  [2, ['store'], /toAggregateId/, 'delivery-column'],
  [2, ['relay/rows'], /storedDelivery/, 'delivery-column'],
  ...[/\.isolation|openScope/, /commitSoFar/, /isKept|openScope/, /hasCommittedEarly|openScope/].map((text): Sign => [
    3,
    ['scope'],
    text,
  ]),
  [3, ['rows'], /forgetDelivery/],
  [3, ['store'], /noteSendIn/],
  [3, ['enlist'], /joins|isPoolJoined/],
  [3, ['capture'], /ownRoutes/],
  [3, ['with-inbox'], /recordInScope/],
  [3, ['with-inbox'], /hasFailed/],
  ...LIBRARY,
  ...NODE,
];

const PHP: readonly Sign[] = [
  [3, ['Outbox'], /function store\([^)]*\$alsoSends\b/],
  [3, ['Outbox'], /function publishWith\(/, 'Routing/ConfirmedCalls'],
  [3, ['Outbox', 'Inbox'], /boxInterface/],
  [3, ['Outbox', 'Inbox', 'Scope/Scopes', 'Doctrine/Transactions'], /\$readCommitted/],
  [3, ['Outbox', 'Scope/Scopes', 'Doctrine/Transactions'], /function commitSoFar\(/],
  [3, ['Scope/Scopes'], /LegacySends/],
  [3, ['Routing/Whitelist', 'Storage/OutboxMessageFactory'], /findMapping/],
  [3, ['Messenger/ReceivedEventIds'], /function share/],
  [4, ['Outbox', 'Scope/Scopes'], /function afterCommit\(/],
  [4, ['Scope/Scopes'], /->tracer/],
  [5, ['Outbox'], /function quiet\(/],
  [5, ['Scope/Scopes'], /function runJoined\(/],
  [5, ['Scope/Scope'], /QuietScope/],
  [5, ['Doctrine/Transactions'], /function undoOnError\(/],
  [5, ['Storage/LegacyNotes'], /function withdraw\(/],
  [5, ['Messenger/OutboxMiddleware', 'Messenger/OutboxSendersLocator'], /QuietSenders/],
  [6, ['Outbox', 'Scope/QuietScope'], /\$recover\b/],
  [6, ['Scope/QuietScopes', 'Scope/QuietPublish'], /allowRecovery/],
  [10, ['Scope/LegacySends'], /AmqpTransports/],
];

/** Returns the files that keep the code below a level. A missing file does not, since it would be written as it is today. */
export function findFilesBelow(workspace: Pick<Workspace, 'read'>, owner: CodeOwner, level: number): readonly string[] {
  const isPhp = owner.orm === 'doctrine';
  const find = (name: string): readonly string[] => {
    const file = isPhp ? classFile(owner, `${name}.php`) : findCodeFile(workspace, owner, name);
    return file === null || workspace.read(file) === null ? [] : [file];
  };
  const flat = find('service-scope').length > 0 ? LIBRARY : FLAT_NODE;
  return (isPhp ? PHP : owner.runtime === undefined ? flat : NODE)
    .filter(([from, , , beside]) => from <= level && (beside === undefined || find(beside).length > 0))
    .flatMap(([, names, text]) => names.flatMap(find).filter((file) => !text.test(workspace.read(file) ?? '')));
}

export function detectApiLevel(workspace: Pick<Workspace, 'read'>, owner: CodeOwner): number {
  let level = API_LEVEL;
  while (findFilesBelow(workspace, owner, level).length > 0) level -= 1;
  return level;
}
