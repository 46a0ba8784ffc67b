// Runs the project's package manager, and turns what it does to the lock file into a change like any other.
import path from 'node:path';
import type { Reason } from '../../core/outcome.js';
import { decode } from '../../workspace/decode.js';
import { readBytes } from '../../workspace/folder.js';
import {
  findInstallFolder,
  findPackageManager,
  planLockUpdate,
  readLockFormat,
  runLockUpdate,
  type PackageManager,
} from '../../workspace/package-manager.js';
import { joinPath } from '../../workspace/paths.js';
import { diskSink, type Change } from '../../workspace/sink.js';
import type { CommandContext } from '../context.js';

export interface Lock {
  readonly manager: PackageManager;
  /** Where the package manager runs. */
  readonly folder: string;
  readonly file: string;
  /** Null if there is no lock file, or if it lies outside the project. */
  readonly text: string | null;
}

/** Reads a file as it is now. A workspace may have read it earlier. */
export function readFromDisk(cwd: string, file: string): string | null {
  const bytes = readBytes(cwd, file);
  return bytes === null ? null : decode(bytes);
}

export function reverse(changes: readonly Change[]): Change[] {
  return changes.map(({ file, before, after }) => ({ file, before: after, after: before }));
}

/** Returns the lock files that cover the packages in these folders. */
export function findLocks(cwd: string, homes: readonly string[]): Lock[] {
  return [...new Set(homes.map((home) => findInstallFolder(cwd, home)))].map((folder) => {
    const manager = findPackageManager((name) => readFromDisk(path.resolve(cwd, folder), name));
    const file = joinPath(folder, manager.lockfile);
    return { manager, folder, file, text: folder.startsWith('..') ? null : readFromDisk(cwd, file) };
  });
}

export interface LockUpdate {
  readonly changes: readonly Change[];
  /** What has to be done before the change is merged. */
  readonly toDo: readonly Reason[];
  /** What is left to do in this checkout alone. */
  readonly local?: Reason;
}

/** Locks the changed manifests, and installs nothing. Afterwards they and the lock file are as before, also after a failure or Ctrl-C. */
export async function updateLock(
  { cwd, out }: Pick<CommandContext, 'cwd' | 'out'>,
  lock: Lock,
  manifests: readonly Change[],
): Promise<LockUpdate> {
  const { manager, folder, file, text: before } = lock;
  if (before === null) {
    const hasBun = ['bun.lock', 'bun.lockb'].some((name) => readBytes(cwd, joinPath(folder, name)) !== null);
    if (hasBun) return leaveToUser({ folder, manager: { name: 'bun' } }, 'it does not run Bun');
    return leaveToUser(lock, 'this project has no lock file to update');
  }
  const install = planLockUpdate(manager, before);
  if (install === null) return leaveOutdated(lock, 'this version of Yarn would have to install everything');
  out.note(`Running '${install.command.join(' ')}', for at most a minute.`);
  out.progress(`Updating '${file}'…`);
  diskSink(cwd).apply(manifests);
  try {
    const failure = await runLockUpdate(path.resolve(cwd, folder), install);
    if (failure !== null && failure.output !== '') out.error(failure.output);
    if (failure !== null) return leaveOutdated(lock, failure.cause);
    const after = readFromDisk(cwd, file) ?? '';
    if (readLockFormat(after) !== readLockFormat(before))
      return leaveOutdated(lock, `this version of '${manager.name}' writes another format`);
    return {
      changes: after === before ? [] : [{ file, before, after }],
      toDo: [],
      local: {
        code: 'dependency-added',
        message: `Run ${describeInstall(lock)}. outboxify has only updated '${file}'.`,
      },
    };
  } finally {
    out.progress(null);
    // Yarn also formats package.json.
    const originals = [...manifests, { file, before }];
    diskSink(cwd).apply(
      originals.map((each) => ({ file: each.file, before: readFromDisk(cwd, each.file), after: each.before })),
    );
  }
}

interface InstallPlace {
  readonly manager: { readonly name: string };
  readonly folder: string;
}

function describeInstall({ manager, folder }: InstallPlace): string {
  return `'${manager.name} install'${folder === '.' ? '' : ` in '${folder}'`}`;
}

function leaveToUser(place: InstallPlace, cause: string): LockUpdate {
  const message = `Run ${describeInstall(place)}, and commit any lock file. outboxify has not, because ${cause}.`;
  return { changes: [], toDo: [{ code: 'dependency-added', message }] };
}

function leaveOutdated(lock: Lock, cause: string): LockUpdate {
  const message = `Run ${describeInstall(lock)}, and commit '${lock.file}'. It could not be updated, because ${cause}.`;
  return { changes: [], toDo: [{ code: 'dependency-added', message }] };
}
