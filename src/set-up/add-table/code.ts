import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { NewFile, Reason } from '../../core/outcome.js';
import { codeStyleOf } from '../../outbox-code/node/code-style.js';
import { findCodeFile } from '../../outbox-code/common/language.js';
import { isHookless } from '../../outbox-code/node/join.js';
import { renderInboxFiles, renderOutboxFiles } from '../../outbox-code/node/place.js';
import { findCodeObstacle } from '../../outbox-code/symfony/kernel-needs.js';
import { planWiring } from '../../outbox-code/symfony/plan-wiring.js';
import { renderSymfonyFiles } from '../../outbox-code/symfony/place.js';
import { hasCodeFor } from '../../outbox-code/node/variants.js';
import { readGenerated } from '../../workspace/generated.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import type { MigrationRequest } from './plan.js';
import { isRuntimeFile, isSettingsFile } from '../../workspace/layout.js';
import { withSettings } from '../../outbox-code/node/settings.js';
import { isSharedByTables } from '../../outbox-code/older-layouts/flat-code.js';
import { withTableConstants } from '../../outbox-code/older-layouts/inline-settings.js';
import { hasTemplate } from '../../outbox-code/common/files.js';
import { isAsRecorded } from '../../editing/same-code.js';

/** The code that stores events or turns copies away, or why the table comes without it. */
export function codeBeside(
  { workspace, config, service, role, isManual = false }: MigrationRequest,
  {
    dialect,
    hasDelivery,
  }: {
    readonly dialect: NonNullable<ServiceConfig['database']>;
    readonly hasDelivery: boolean;
  },
): readonly NewFile[] | Reason {
  const { tables } = config;
  const why =
    service.orm === null
      ? 'it is not known through what the service reaches its database'
      : service.orm === 'doctrine'
        ? findPhpObstacle({ workspace, config, service })
        : !hasCodeFor(service)
          ? `it is not written for ${service.orm} yet`
          : null;
  if (why !== null) {
    return { code: 'table-only', message: `This is the table without the code that works with the ${role}: ${why}.` };
  }
  if (service.orm === 'doctrine')
    return renderSymfonyFiles({ workspace, service, tables, wiring: planWiring(workspace, service).files }, role);
  const [stack, style] = [{ ...service, database: dialect }, codeStyleOf(workspace, service)];
  const wishes = { isManual, isHookless: isHookless(workspace, stack) };
  return role === 'outbox'
    ? renderOutboxFiles(stack, tables, style, { ...wishes, hasDelivery })
    : renderInboxFiles(stack, tables, style, wishes);
}

/** Returns why a PHP service gets the table without the code, as the end of a sentence; null if it gets both. */
export function findPhpObstacle({
  workspace,
  service,
}: Pick<MigrationRequest, 'workspace' | 'config' | 'service'>): string | null {
  return findCodeObstacle(workspace, service);
}

const TRACED = /traceparent(?!: false)/;

/** What stood there before the table had a column for the trace context knows nothing of it. */
export function withoutTrace({ workspace, config, service }: MigrationRequest, files: readonly Change[]): Reason[] {
  if (config.tables.traceparent !== true) return [];
  const older = files
    .filter(({ file, after }) => TRACED.test(after ?? '') && !TRACED.test(workspace.read(file) ?? after ?? ''))
    .map(({ file }) => file);
  if (older.length === 0) return [];
  const recorded = readGenerated(workspace, service)?.files;
  const relay = joinPath(service.outbox, 'relay');
  const hasRelay = findCodeFile(workspace, service, 'relay/relay') !== null;
  const advice = older.every((file) => recorded?.has(path.posix.relative(service.outbox, file)))
    ? `To have it stored and sent, run 'outboxify update --service ${shellWord(service.name)} --write' when this is written: your edits stay.`
    : `To have it stored, move ${older.length === 1 ? 'it' : 'them'} away${hasRelay ? `, and '${relay}' as well` : ''}; run this again${hasRelay ? ", then 'outboxify relay --write'" : ''}, and take over what you had changed.`;
  return [
    {
      code: 'code-without-trace',
      message: `${older.map((file) => `'${file}'`).join(', ')} ${older.length === 1 ? 'was' : 'were'} written without the trace context. ${advice}`,
    },
  ];
}

/** The settings were written with the first of the two tables, and the second may get a name of its own. */
export function withNewNames({ workspace, config: { tables }, service }: MigrationRequest, change: Change): Change {
  const present = isCommon(service, change.file) ? workspace.read(change.file) : null;
  if (present === null || change.after === null) return change;
  const after = isSettingsFile(change.file)
    ? withSettings(present, { outbox: tables.outbox, inbox: tables.inbox, schema: tables.schema ?? '' })
    : withTableConstants(present, tables);
  return after === present ? change : { ...change, before: present, after };
}

/** True for a file that the set-up of the other table may have written. */
function isCommon(service: ServiceConfig, file: string): boolean {
  if (isRuntimeFile(service, file) || isSettingsFile(file)) return true;
  const name = path.posix.basename(file).replace(/\.js$/, '.ts');
  return isInFolder(file, service.outbox) && hasTemplate(`outbox/${name}`) && isSharedByTables(file);
}

/** Code that a rewrite or a person has changed since is in the way as well: it may not be what the migration needs. */
export function inTheWay({ workspace, service }: MigrationRequest, { file, before, after }: Change): Reason[] {
  const present = before === null ? workspace.read(file) : null;
  if (
    present === null ||
    present.replaceAll('\r\n', '\n') === after ||
    (isCommon(service, file) && exportsAll(present, after ?? '')) ||
    isOfEarlierRelease({ workspace, service }, file, present)
  )
    return [];
  return [
    {
      code: 'file-exists',
      message: `'${file}' exists and is not what would be written. Move it away, or name another directory as 'outbox' of the service in outboxify.json.`,
    },
  ];
}

/** An unedited file of the runtime is replaced when the new code needs that. */
function isOfEarlierRelease(
  { workspace, service }: Pick<MigrationRequest, 'workspace' | 'service'>,
  file: string,
  present: string,
): boolean {
  const recorded = readGenerated(workspace, service)?.files.get(path.posix.relative(service.outbox, file));
  return isRuntimeFile(service, file) && recorded !== undefined && isAsRecorded(file, recorded, present);
}

/** Whether a file has every export of another: then the code that imports it works, however the project has formatted or changed it. */
function exportsAll(present: string, wanted: string): boolean {
  const namesOf = (text: string): readonly (string | undefined)[] =>
    [
      ...text.matchAll(
        /^export (?:async )?(?:function|const|interface|type|class) (\w+)|^module\.exports = \{([^}]*)\}/gm,
      ),
    ].flatMap(([, name, list]) => name ?? list?.match(/\w+/g) ?? []);
  const names = namesOf(present);
  return namesOf(wanted).every((name) => names.includes(name));
}
