/**
 * Adds the runtime's tarball to a Dockerfile. Most images install from package.json or the lock file alone, before they
 * copy the rest. So each install needs the tarball where these files expect it:
 *
 *     COPY outboxify-runtime-0.6.0.tgz ./    # added
 *     COPY package*.json ./
 *     RUN npm ci
 */
import path from 'node:path';
import { usualLineEnd } from '../../core/line-ends.js';
import { traceInstalls, type InstallStep, type PlacedFile } from './image-files.js';

const { dirname, relative, resolve } = path.posix;

/** Paths in the project. */
export interface TarballUse {
  readonly tarball: string;
  /** The manifests and lock files that name the tarball. */
  readonly dependents: readonly string[];
  readonly manifests: readonly string[];
}

/** Returns the Dockerfile with each added line that brings the tarball to an install. */
export function copyIntoImage(text: string, context: string, use: TarballUse): string {
  const listLacking = (each: string): [string, PlacedFile][] =>
    trace(each, context, use).flatMap((step) => findLacking(step, use));
  const lacking = listLacking(text);
  for (const [at, placed] of lacking) {
    const mended = addTransfers(text, at, placed, use.tarball);
    if (listLacking(mended).length < lacking.length) return copyIntoImage(mended, context, use);
  }
  return text;
}

/** False if an install lacks the tarball, or reads a manifest of unknown origin, such as one that a build writes. */
export function reachesEveryInstall(text: string, context: string, use: TarballUse): boolean {
  return trace(text, context, use).every((step) => {
    const known = [...step.files].filter(([, { file }]) => file !== use.tarball).map(([at]) => dirname(at));
    return findLacking(step, use).length === 0 && step.folders.every((folder) => known.includes(folder));
  });
}

function trace(text: string, context: string, { tarball, dependents, manifests }: TarballUse): InstallStep[] {
  return traceInstalls(text, context, [tarball, ...dependents, ...manifests]);
}

function findLacking({ files, folders }: InstallStep, { tarball, dependents }: TarballUse): [string, PlacedFile][] {
  return [...files]
    .filter(([at, { origin }]) => origin !== undefined || folders.includes(dirname(at)))
    .filter(([, { file }]) => dependents.includes(file))
    .filter(([at, { file }]) => files.get(locateTarball(at, file, tarball))?.file !== tarball);
}

/** Returns where the project's `file` expects the tarball, once it lies at `at`. */
function locateTarball(at: string, file: string, tarball: string): string {
  return resolve(dirname(at), relative(dirname(file), tarball));
}

/** The tarball takes the same way as the file that needs it, from the last stage that has it. */
function addTransfers(text: string, at: string, { file, origin }: PlacedFile, tarball: string): string {
  if (origin === undefined) return text;
  const { transfer, workdir, files } = origin;
  const present = [...files].find(([, each]) => each.file === tarball)?.[0];
  const absoluteSource = present ?? locateTarball(origin.at, file, tarball);
  const source = transfer.from === undefined ? absoluteSource.slice(1) : absoluteSource;
  const wanted = locateTarball(at, file, tarball);
  const prefix = transfer.target.startsWith('./') ? './' : '';
  const target = transfer.target.startsWith('/') ? wanted : prefix + relative(workdir, wanted);
  // A variable without a default may stand for any path.
  if (transfer.from !== undefined && source.includes('$')) return text;
  const [head, tail, end] = [text.slice(0, transfer.start), text.slice(transfer.start), usualLineEnd(text)];
  const from = transfer.from === undefined ? '' : `from=${transfer.from},`;
  // As they are written, with their variables.
  const flags = /^\s*\w+((?:[\s\\]+--\S+)*)/.exec(tail)?.[1]?.match(/--(?!parents|exclude)\S+/g) ?? [];
  const mount = `--mount=type=bind,${from}source=${source},target=${target} \\${end}    `;
  // ADD would unpack it.
  const copy = ['COPY', ...flags, source, dirname(target).replace(/\/?$/, '/')].join(' ');
  const added = head + (transfer.isMount ? tail.replace(/(?=--mount)/, () => mount) : copy + end + tail);
  return present === undefined ? addTransfers(added, origin.at, files.get(origin.at) ?? { file }, tarball) : added;
}
