import path from 'node:path';
import { listSubjects } from '../../core/note.js';
import { onlyWritesManifest } from '../../set-up/package/deploy-scripts.js';
import type { ChangeOutcome, Reason } from '../../core/outcome.js';
import type { Packing } from '../../set-up/package/runtime-dependency.js';
import { queryGit } from '../../workspace/git.js';
import { findManifests } from '../../workspace/manifests.js';
import { packRuntime, removeTarball } from '../../workspace/pack-runtime.js';
import { joinPath } from '../../workspace/paths.js';
import { withSignalsHeld } from '../../workspace/signals.js';
import type { Change } from '../../workspace/sink.js';
import type { CommandContext } from '../context.js';
import type { Attachment } from '../embedding.js';
import { quoteProse, type Description } from '../git/description.js';
import { assertCanSave, saveChanges, type SaveOptions } from '../git/save.js';
import type { WriteOptions } from '../options.js';
import { saveWithAttachments, takeBackAttachments } from './attachments.js';
import { findLocks, updateLock, type Lock, type LockUpdate } from './lock-file.js';
import { withoutOnDisk } from './uncommitted-init.js';

interface Request {
  readonly changes: readonly Change[];
  readonly description: Description;
  readonly packings: readonly Packing[];
  /** Changes that are on disk already, and belong in the commit. */
  readonly earlier?: readonly Change[];
}

/** Saves changes together with the runtime's tarballs and the lock files. The outcome's reasons say what is left to do. */
export function saveWithPackage(
  context: CommandContext,
  options: WriteOptions & SaveOptions,
  request: Request,
): Promise<ChangeOutcome> {
  return withSignalsHeld(() => saveInSteps(context, options, request));
}

async function saveInSteps(
  context: CommandContext,
  options: WriteOptions & SaveOptions,
  { changes, description, packings, earlier = [] }: Request,
): Promise<ChangeOutcome> {
  const { cwd } = context;
  const unmended = packings.flatMap((packing) => describeUnmended(context, packing));
  if (packings.length === 0 || options.write !== true) {
    const saved = await withoutOnDisk(cwd, { earlier, changes }, (all) =>
      saveChanges(context, options, all, description),
    );
    return { ...saved, reasons: [...unmended, ...saved.reasons] };
  }
  const locks = findLocks(
    cwd,
    packings.flatMap(({ homes }) => homes),
  );
  const lockFiles = locks.filter(({ text }) => text !== null).map(({ file }) => file);
  await withoutOnDisk(cwd, { earlier, changes }, (all) =>
    assertCanSave(cwd, options, [...all.map(({ file }) => file), ...lockFiles]),
  );
  const manifests = changes.filter(({ file }) => path.posix.basename(file) === 'package.json');
  const attachments: Attachment[] = [];
  const updates: LockUpdate[] = [];
  try {
    for (const packing of packings) attachments.push(...(await pack(context, packing, locks)));
    for (const lock of locks) updates.push(await updateLock(context, lock, manifests));
  } catch (error) {
    takeBackAttachments(attachments);
    throw error;
  }
  const locked = updates.flatMap((update) => update.changes);
  const toDo = [...unmended, ...updates.flatMap((update) => update.toDo)];
  const outcome = await withoutOnDisk(cwd, { earlier, changes: [...changes, ...locked] }, (all) =>
    saveWithAttachments(context, options, {
      changes: all,
      attachments: [...attachments, ...locks.flatMap((lock) => listYarnFiles(cwd, lock))],
      description: withToDo(description, toDo),
    }),
  );
  return { ...outcome, reasons: [...toDo, ...updates.flatMap(({ local }) => local ?? [])] };
}

function describeUnmended({ workspace }: CommandContext, { tarball, unmended = [] }: Packing): Reason[] {
  if (tarball === null) return [];
  const quote = (file: string): string => `'${file}'`;
  const builds = unmended.filter((file) => onlyWritesManifest(workspace, file));
  const installs = unmended.filter((file) => !builds.includes(file));
  const ofInstalls = `An install now needs the file '${tarball}', because package.json names it. Check ${installs.map(quote).join(', ')}: wherever package.json is copied for an install, copy that file too, to the same relative path.`;
  const ofBuilds = `With ${listSubjects(builds.map(quote))}, the build writes a package.json into its output. If you install dependencies from that one, first copy '${tarball}' into the same folder, and keep the lock file there: without it, the install asks the public registry for a package that is not ours. Otherwise there is nothing to do.`;
  return [...(installs.length > 0 ? [ofInstalls] : []), ...(builds.length > 0 ? [ofBuilds] : [])].map((message) => ({
    code: 'dependency-added',
    message,
  }));
}

async function pack(
  { cwd, out, workspace }: CommandContext,
  { name, tarball, replaced }: Packing,
  locks: readonly Lock[],
): Promise<Attachment[]> {
  if (tarball === null) return [];
  out.progress(`Packing the runtime as '${tarball}'…`);
  // npm resolves the latest release of every optional peer that is not installed, and its peers in turn. That takes minutes.
  const isForNpm = locks.every(({ manager }) => manager.name === 'npm');
  const isPeer = (peer: string): boolean =>
    !isForNpm || findManifests(workspace).some(({ dependencies }) => dependencies.has(peer));
  const isNew = await packRuntime(cwd, tarball, { name, isPeer }).finally(() => out.progress(null));
  const packed = { file: tarball, ...(isNew && { takeBack: () => void removeTarball(cwd, tarball) }) };
  if (replaced === undefined) return [packed];
  // A tarball that git does not have may be the only copy.
  if (!isTracked(cwd, replaced)) return [packed];
  return [packed, { file: replaced, takeBack: removeTarball(cwd, replaced) }];
}

/** A project with Yarn's zero-installs commits what an install writes. */
function listYarnFiles(cwd: string, { manager, folder, text }: Lock): Attachment[] {
  if (manager.name !== 'yarn' || text === null) return [];
  return ['.pnp.cjs', '.pnp.js', '.pnp.data.json', '.yarn/cache']
    .map((name) => ({ file: joinPath(folder, name) }))
    .filter(({ file }) => isTracked(cwd, file));
}

function isTracked(cwd: string, file: string): boolean {
  return queryGit(cwd, ['--literal-pathspecs', 'ls-files', '--', file]) !== '';
}

function withToDo(description: Description, toDo: readonly Reason[]): Description {
  const messages = toDo.map(({ message }) => message);
  return {
    ...description,
    toDo: [...messages, ...(description.toDo ?? [])],
    sections: (quote) => [
      { title: 'Before you merge', lines: messages.map((message) => quoteProse(message, quote)) },
      ...description.sections(quote),
    ],
  };
}
