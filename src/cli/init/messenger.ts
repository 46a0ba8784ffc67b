import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { readSymfonySettings } from '../../frontends/symfony/read-settings.js';
import type { MessengerTransport } from '../../ir/symfony-settings.js';
import { printable } from '../../report/text.js';
import { composerVersion } from '../../workspace/composer.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Returns what `init` says of a service's Messenger transports, and of the alternatives to an outbox table of its own. */
export function messengerNotes(workspace: Workspace, { name, root, orm }: ServiceConfig): readonly string[] {
  if (platformOf({ orm }) === 'node') return [];
  const { messenger, connections, problems } = readSymfonySettings(workspace, root);
  // A failure transport only gets messages that were delivered, and so protects no dispatch.
  const used = [...messenger.transports].filter(([, { kind, isForFailures }]) => kind !== 'sync' && !isForFailures);
  const isInDatabase = ({ kind, connection }: MessengerTransport): boolean =>
    kind === 'doctrine' && (connection ?? 'default') === (connections[0] ?? 'default');
  const isCovered = (transport: MessengerTransport): boolean => {
    const first = transport.outbox === null ? transport : messenger.transports.get(transport.outbox);
    return first !== undefined && isInDatabase(first) && problems.length === 0;
  };
  const covered = used.filter(([, transport]) => isCovered(transport)).map(([transport]) => transport);
  const open = used.filter(([, transport]) => !isCovered(transport)).map(([transport]) => transport);
  if (used.length === 0) return [];
  return [
    ...(covered.length === 0
      ? []
      : [
          `Messenger stores the messages of '${name}' for ${listed(covered)} in its database. One that is dispatched inside the transaction of the write needs no other outbox; one that is dispatched after flush() can still be lost. 'outboxify scan' tells which is which.`,
        ]),
    ...(open.length === 0 ? [] : [alternatives(name, open, hasOutboxOption(workspace, root))]),
    'Compared with an outbox table of your own, this costs: a stored format that is bound to Messenger, no history of sent messages, and a schema that is not yours.',
  ];
}

function alternatives(service: string, transports: readonly string[], hasOption: boolean): string {
  return [
    `Messages of '${service}' for ${listed(transports)} may leave outside the database's transaction. 'outboxify migration outbox' adds an outbox table. Two alternatives need none, if you dispatch inside the transaction of the write:`,
    "  - Route the messages to a 'doctrine://default' transport. Workers then poll the database, and no broker gets them.",
    `  - ${hasOption ? 'Set' : 'After an upgrade to Symfony 8.2, set'} the transport's option 'outbox:' to a 'doctrine://default' transport. A worker then forwards them to the broker.`,
  ].join('\n');
}

function hasOutboxOption(workspace: Workspace, root: string): boolean {
  const [major, minor] = composerVersion(workspace, root, 'symfony/messenger') ?? [0, 0];
  // Without composer.lock only the major version is known.
  return major > 8 || (major === 8 && minor >= 2 && Number.isFinite(minor));
}

function listed(transports: readonly string[]): string {
  return transports.map((name) => `'${printable(name)}'`).join(', ');
}
