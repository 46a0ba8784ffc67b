import { platformOf } from '../../adapters/orms.js';
import type { ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { NewFile, Reason } from '../../core/outcome.js';
import { renderServiceFiles } from '../../outbox-code/node/support-files.js';
import { findCodeObstacle } from '../../outbox-code/symfony/kernel-needs.js';
import { renderSymfonyFiles } from '../../outbox-code/symfony/place.js';
import { hasGeneratedCode } from '../../workspace/generated.js';
import type { Change } from '../../workspace/sink.js';
import type { MigrationRequest } from './plan.js';
import { isSettingsFile } from '../../workspace/layout.js';
import { withSettings } from '../../outbox-code/node/settings.js';

/** The code that stores events or turns copies away, or why the table comes without it. */
export function codeBeside(
  { workspace, config, service, role, isManual }: MigrationRequest,
  dialect: NonNullable<ServiceConfig['database']>,
): readonly NewFile[] | Reason {
  const { tables } = config;
  const phpObstacle = platformOf(service) === 'symfony' ? findCodeObstacle(workspace, service) : null;
  const why = service.orm === null ? 'it is not known through what the service reaches its database' : phpObstacle;
  if (why !== null) {
    return { code: 'table-only', message: `This is the table without the code that works with the ${role}: ${why}.` };
  }
  if (platformOf(service) === 'symfony') return renderSymfonyFiles({ workspace, service, tables }, role);
  return renderServiceFiles(
    workspace,
    { ...service, database: dialect },
    tables,
    role === 'outbox' && isManual === true ? ['routes'] : [],
  );
}

const TRACED = /traceparent(?!: false)/;

/** What stood there before the table had a column for the trace context knows nothing of it. */
export function withoutTrace({ workspace, config, service }: MigrationRequest, files: readonly Change[]): Reason[] {
  if (config.tables.traceparent !== true) return [];
  const older = files
    .filter(({ file, after }) => TRACED.test(after ?? '') && !TRACED.test(workspace.read(file) ?? after ?? ''))
    .map(({ file }) => file);
  if (older.length === 0) return [];
  const advice = `To have it stored and sent, run 'outboxify update --service ${shellWord(service.name)} --write' when this is written: your edits stay.`;
  return [
    {
      code: 'code-without-trace',
      message: `${older.map((file) => `'${file}'`).join(', ')} ${older.length === 1 ? 'was' : 'were'} written without the trace context. ${advice}`,
    },
  ];
}

/** The settings were written with the first of the two tables, and the second may get a name of its own. */
export function withNewNames({ workspace, config: { tables } }: MigrationRequest, change: Change): Change {
  const present = isSettingsFile(change.file) ? workspace.read(change.file) : null;
  if (present === null || change.after === null) return change;
  const after = withSettings(present, { outbox: tables.outbox, inbox: tables.inbox, schema: tables.schema ?? '' });
  return after === present ? change : { ...change, before: present, after };
}

/** Code that a rewrite or a person has changed since is in the way as well: it may not be what the migration needs. */
export function inTheWay({ workspace, service }: MigrationRequest, { file, before, after }: Change): Reason[] {
  const present = before === null ? workspace.read(file) : null;
  // The set-up of the other table has written the settings.
  const isOurs = isSettingsFile(file) && hasGeneratedCode(workspace, service);
  if (present === null || present.replaceAll('\r\n', '\n') === after || isOurs) return [];
  return [
    {
      code: 'file-exists',
      message: `'${file}' exists and is not what would be written. Move it away, or name another directory as 'outbox' of the service in outboxify.json.`,
    },
  ];
}
