import type { ServiceConfig } from '../../core/config.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Classes of the outbox that only some rewrites call, and the code that shows that a project may need them. */
const OPTIONAL = [
  { names: ['BeforeCommit.php', 'Doctrine/FlushTransaction.php'], sign: /\bfunction\s+postFlush\s*\(/ },
  { names: ['Routing/ConfirmedCalls.php'], sign: /\b(?:AMQPExchange\b|(?:PhpAmqpLib|OldSound|Enqueue|Interop)\\)/ },
] as const;

/** Returns the optional classes that a service has, or may need. */
export function findRewriteClasses(workspace: Workspace, { outbox }: Pick<ServiceConfig, 'outbox'>): readonly string[] {
  const sources = workspace
    .files()
    .filter((file) => file.endsWith('.php') && !isInFolder(file, outbox) && !/(?:^|\/)(?:vendor|var)\//.test(file))
    .map((file) => workspace.read(file) ?? '');
  return OPTIONAL.filter(
    ({ names, sign }) => workspace.read(joinPath(outbox, names[0])) !== null || sources.some((text) => sign.test(text)),
  ).flatMap(({ names }) => names);
}
