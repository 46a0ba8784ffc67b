import { type PoolCall } from '../../core/scope-names.js';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import { invocation, shellWord } from '../../core/invocation.js';
import type { NewFile, Reason } from '../../core/outcome.js';
import { formatChanges, formatNewChanges } from '../../editing/format.js';
import { projectOf } from '../../editing/project.js';
import { findPoolPlace, findUnsupported, planJoin } from './plan-join.js';
import { removeEnlist } from './remove-enlist.js';
import { adviseNamingPool, chooseJoinExport, toPoolExport, withPoolName } from '../../outbox-code/node/join.js';
import { callsRegistration, isJoined, isRegistered } from '../../workspace/joins.js';
import { isInFolder } from '../../workspace/paths.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import type { Change } from '../../workspace/sink.js';
import { planEntry, type Exported } from '../../outbox-code/node/entry.js';
import { codeStyleOf } from '../../outbox-code/node/code-style.js';
import { renderWithImports } from '../../outbox-code/node/place.js';
import { isSettingsFile } from '../../workspace/layout.js';
import { sharedPoolOf } from '../../workspace/shared-pools.js';
import { recordLibraries } from '../update/libraries.js';
import { editUndoRecords } from '../update/undo-records.js';
import { findEntry } from '../../workspace/entry.js';
import type { Analyser, Project } from '../project.js';

/** What joining the pool of a service adds. */
export interface Join {
  /** Of the service's own code, and of the library that makes its pool. Empty if the call has to be written by hand, or is there. */
  readonly changes: readonly Change[];
  /** The files of a shared pool, be they there or not. */
  readonly code: readonly NewFile[];
  /** What the service's entry has to export. */
  readonly exported: Exported;
  /** Why the call has to be written by hand; null if it is there after the changes. */
  readonly obstacle: string | null;
  /** True if no call can serve the service, because it has a database for each tenant, or of another kind than its outbox. */
  readonly isUnsupported?: boolean;
  /** With an obstacle, a value for `--pool` that may remove it. */
  readonly place?: string | null;
  readonly notes?: readonly Reason[];
}

export async function prepareJoin(
  analyser: Analyser,
  context: Project,
  service: ServiceConfig,
  tables: TablesConfig,
  call: PoolCall = 'joinPool',
): Promise<Join> {
  const { workspace } = context;
  const ownPool = sharedPoolOf(workspace, service);
  const withCode = (exported: Exported, pool: string | null): Pick<Join, 'code' | 'exported'> => {
    const files = renderWithImports({ service, tables, style: codeStyleOf(workspace, service) }, [
      `${exported.stem}.ts`,
    ]);
    return {
      exported,
      code:
        pool === null
          ? []
          : withPoolName(
              files.filter(({ file }) => !isSettingsFile(file)),
              pool,
            ),
    };
  };
  if (call === 'joinPool' && isRegistered(workspace, service)) {
    const exported = chooseJoinExport(workspace, service);
    return { changes: planEntry(workspace, service, [exported]), ...withCode(exported, ownPool), obstacle: null };
  }
  const unchanged = { changes: [], ...withCode(toPoolExport(call, ownPool !== null), ownPool) };
  // The call may have been written before the set-up.
  if ((call === 'joinPool' ? isJoined : callsRegistration)(workspace, service)) return { ...unchanged, obstacle: null };
  const analysis = await analyser.analyse(context);
  analyser.progress('Looking for the connection pool…');
  const planned = planJoin({ ...context, analysis }, service, call);
  analyser.progress(null);
  const unsupported = findUnsupported({ ...context, analysis }, service);
  if (unsupported !== null) return { ...unchanged, obstacle: unsupported, isUnsupported: true };
  if (typeof planned === 'string')
    return { ...unchanged, obstacle: planned, place: findPoolPlace({ ...context, analysis }, service) };
  const added = await formatNewChanges(
    workspace,
    planned.libraryFiles().map(({ file, content }) => ({ file, before: null, after: content })),
  );
  return {
    ...(planned.sharedPool === null ? unchanged : withCode(toPoolExport(planned.call, true), planned.sharedPool)),
    changes: [...(await formatChanges(workspace, planned.changes)), ...added, ...recordLibraries(context, added)],
    obstacle: null,
    notes: planned.notes,
  };
}

/** Takes `enlist` out of a service's own code. A shared library keeps it for its other services. */
export async function removeEnlistCalls(
  { workspace, config }: Project,
  service: ServiceConfig,
): Promise<readonly Change[]> {
  const services = resolveServices(workspace, config);
  const entry = findEntry(workspace, service);
  const edit = (file: string, text: string): string =>
    text.includes('enlist')
      ? removeEnlist(
          file,
          text,
          (specifier) => entry !== null && projectOf(workspace).resolve(specifier, file) === entry,
        )
      : text;
  const own = workspace
    .files()
    .filter((file) => /\.[cm]?[jt]sx?$/.test(file) && !isInFolder(file, service.outbox))
    .filter((file) => serviceOf(services, file)?.name === service.name && isInFolder(file, service.root));
  const changes = own.flatMap((file) => {
    const before = workspace.read(file) ?? '';
    const after = edit(file, before);
    return after === before ? [] : [{ file, before, after }];
  });
  const records = await editUndoRecords(workspace, (file, text) => (own.includes(file) ? edit(file, text) : text));
  return [...(await formatChanges(workspace, changes)), ...records];
}

export function toRegisterByHand(
  { name, outbox }: ServiceConfig,
  obstacle: string,
  place: string | null = null,
): Reason {
  const message = `The outbox of '${name}' does not know its database yet: ${obstacle}. Until it does, there is no recovery, and more handlers are refused. ${adviseNamingPool(name, place)}. Or pass it to 'registerDatabase' of '${outbox}' yourself, and run '${invocation} migration outbox --service ${shellWord(name)} --write'.`;
  return { code: 'pool-not-joined', message };
}
