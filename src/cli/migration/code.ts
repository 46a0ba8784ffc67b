import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { NewFile, Reason } from '../../core/outcome.js';
import { codeStyleOf } from '../../generate/code/code-style.js';
import { findCodeFile } from '../../generate/code/language.js';
import { isShared, renderInboxFiles, renderOutboxFiles } from '../../generate/code/place.js';
import { findCodeObstacle } from '../../editing/symfony/kernel-needs.js';
import { planWiring } from '../../editing/symfony/wiring.js';
import { renderSymfonyFiles } from '../../generate/symfony/place.js';
import { hasCodeFor } from '../../generate/code/variants.js';
import { readGenerated } from '../../workspace/generated.js';
import { joinPath } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { MigrationRequest } from './plan.js';
import { isTypeormTooOld, oldestTypeorm } from '../../generate/code/old-typeorm.js';
import { isRuntimeFile } from '../../workspace/layout.js';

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
          : isTypeormTooOld(workspace, service)
            ? `it is written for TypeORM ${oldestTypeorm} and later. Raise 'typeorm' in package.json, and run this again`
            : null;
  if (why !== null) {
    return { code: 'table-only', message: `This is the table without the code that works with the ${role}: ${why}.` };
  }
  if (service.orm === 'doctrine')
    return renderSymfonyFiles({ workspace, service, tables, wiring: planWiring(workspace, service).files }, role);
  const [stack, style] = [{ ...service, database: dialect }, codeStyleOf(workspace, service)];
  return role === 'outbox'
    ? renderOutboxFiles(stack, tables, style, { hasDelivery, isManual })
    : renderInboxFiles(stack, tables, style, { isManual });
}

/** Returns why a PHP service gets the table without the code, as the end of a sentence; null if it gets both. */
export function findPhpObstacle({
  workspace,
  service,
}: Pick<MigrationRequest, 'workspace' | 'config' | 'service'>): string | null {
  return findCodeObstacle(workspace, service);
}

/** What stood there before the table had a column for the trace context knows nothing of it. */
export function withoutTrace(
  { workspace, service }: Pick<MigrationRequest, 'workspace' | 'service'>,
  files: readonly Change[],
): Reason[] {
  const older = files
    .filter(
      ({ file, after }) =>
        after?.includes('traceparent') === true && workspace.read(file)?.includes('traceparent') === false,
    )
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

/**
 * Outbox and inbox share the file of their statements, which was written with the first of them: where the second is given a table of its
 * own name, just the constant that holds it changes.
 */
export function withNewNames(workspace: Pick<Workspace, 'read'>, change: Change): Change {
  const present = isShared(change.file) ? workspace.read(change.file) : null;
  if (present === null || change.after === null) return change;
  const constant = /^(const (outbox|inbox) = (['"]))(.*)(\3;?\r?)$/gm;
  const names = new Map([...change.after.matchAll(constant)].map(([, , role, , name]) => [role, name]));
  const after = present.replace(
    constant,
    (line, head: string, role: string, _quote: string, name: string, tail: string) =>
      names.get(role) === name ? line : `${head}${names.get(role) ?? name}${tail}`,
  );
  return after === present ? change : { ...change, before: present, after };
}

/** Code that a rewrite or a person has changed since is in the way as well: it may not be what the migration needs. */
export function inTheWay({ workspace, service }: MigrationRequest, { file, before, after }: Change): Reason[] {
  const present = before === null ? workspace.read(file) : null;
  if (
    present === null ||
    present.replaceAll('\r\n', '\n') === after ||
    ((isShared(file) || isRuntimeFile(service, file)) && exportsAll(present, after ?? ''))
  )
    return [];
  return [
    {
      code: 'file-exists',
      message: `'${file}' exists and is not what would be written. Move it away, or name another directory as 'outbox' of the service in outboxify.json.`,
    },
  ];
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
