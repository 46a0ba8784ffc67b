import type { NewFile } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import { renderPurgeUnits } from '../deployment.js';
import { readTemplate } from '../files.js';
import type { SymfonyTarget } from './place.js';

/** Classes that need symfony/lock. */
export const leaderClasses: readonly string[] = ['Relay/LockLeader.php', 'Relay/OutboxLockStore.php'];

/** What a consumer needs for the rows that Debezium delivers. */
export const connectorClasses: readonly string[] = ['Messenger/DebeziumSerializer.php'];

/** Returns the classes of the outbox that only some projects have. */
export function optionalOutboxClasses(target: SymfonyTarget): readonly string[] {
  const { tables } = target;
  return [
    ...(tables.partitions == null ? [] : ['Doctrine/PartitionedSchema.php']),
    ...(tables.partitions === 'procedure' ? ['Command/RotateCommand.php'] : []),
    ...ifPresent(target, connectorClasses),
  ];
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
