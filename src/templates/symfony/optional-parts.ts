import type { NewFile } from '../../core/outcome.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { renderPurgeUnits } from '../deployment.js';
import { readTemplate } from '../files.js';
import type { SymfonyTarget } from './place.js';

/** Classes that need symfony/lock. */
export const leaderClasses: readonly string[] = ['Relay/LockLeader.php', 'Relay/OutboxLockStore.php'];

/** What a consumer needs for the rows that Debezium delivers. */
export const connectorClasses: readonly string[] = ['Messenger/DebeziumSerializer.php'];

/** Classes of the outbox that only some rewrites call, and the code that shows that a project may need them. */
const REWRITE_CLASSES = [
  { names: ['BeforeCommit.php', 'Doctrine/FlushTransaction.php'], sign: /\bfunction\s+postFlush\s*\(/ },
  { names: ['Routing/ConfirmedCalls.php'], sign: /\b(?:AMQPExchange\b|(?:PhpAmqpLib|OldSound|Enqueue|Interop)\\)/ },
] as const;

/** Returns the classes of the outbox that only some projects have. */
export function optionalOutboxClasses(target: SymfonyTarget): readonly string[] {
  const { tables } = target;
  return [
    ...(tables.partitions == null ? [] : ['Doctrine/PartitionedSchema.php']),
    ...(tables.partitions === 'procedure' ? ['Command/RotateCommand.php'] : []),
    ...ifPresent(target, connectorClasses),
    ...findRewriteClasses(target),
  ];
}

/** Returns the classes for rewrites that a service has, or may need. It reads sources only while a class is undecided. */
function findRewriteClasses({ workspace, service: { outbox } }: SymfonyTarget): readonly string[] {
  let unneeded = REWRITE_CLASSES.filter(({ names }) => workspace.read(joinPath(outbox, names[0])) === null);
  for (const file of workspace.files()) {
    if (unneeded.length === 0) break;
    if (!file.endsWith('.php') || isInFolder(file, outbox) || /(?:^|\/)(?:vendor|var)\//.test(file)) continue;
    const text = workspace.read(file) ?? '';
    unneeded = unneeded.filter(({ sign }) => !sign.test(text));
  }
  return REWRITE_CLASSES.filter((each) => !unneeded.includes(each)).flatMap(({ names }) => names);
}

/** Returns the classes of an optional part if the project has it. */
export function ifPresent({ workspace, service }: SymfonyTarget, names: readonly string[]): readonly string[] {
  return names.some((name) => workspace.read(joinPath(service.outbox, name)) !== null) ? names : [];
}

/** Returns the purge script and its units. The script also rotates partitions that have a procedure. */
export function renderSymfonyPurge({ service, tables }: SymfonyTarget): NewFile[] {
  const script = readTemplate('symfony/deploy/outbox-purge.sh');
  return renderPurgeUnits(service, tables.partitions === 'procedure' ? script : script.replace(/^.*:rotate .*\n/m, ''));
}
