/**
 * Adds the run time's tarball to a Dockerfile. Most images install from package.json alone, before they copy the rest,
 * so each stage that installs needs the tarball beside that file:
 *
 *     COPY outboxify-runtime-0.6.0.tgz ./    # added
 *     COPY package*.json ./
 *     RUN npm ci
 */
import path from 'node:path';
import { usualLineEnd } from '../../core/line-ends.js';
import { parseStages, type Instruction } from '../../workspace/dockerfile.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';

/** A `COPY` or an `ADD`. */
interface Copy {
  readonly start: number;
  readonly flags: readonly string[];
  readonly sources: readonly string[];
  /** The folder that it copies into, as it is written, and as an absolute path in the image. */
  readonly folder: string;
  readonly absoluteFolder: string;
  /** Whether it copies from another stage, and not from the build context. */
  readonly isFromStage: boolean;
}

const INSTALL = /\b(?:p?npm (?:\S+ )*?(?:ci|i|install)|yarn)\b/;
const MANIFEST = /^(?:package\*?(?:\.json)?\*?|\*\.json)$/;

/** `home` is the folder of the project in which the tarball `name` lies. */
export function copyIntoImage(workspace: Workspace, file: string, home: string, name: string): Change[] {
  const before = workspace.read(file) ?? '';
  const stages = parseStages(before);
  const copiesByStage = readCopies(stages);
  const inContext = locateInContext(copiesByStage.flat(), file, home);
  const inImage = new Set<string>();
  const lines = stages.flatMap((stage, index) => {
    const copies = copiesByStage[index] ?? [];
    const lastInstall = stage.findLast(({ keyword, rest }) => keyword === 'RUN' && INSTALL.test(rest));
    const inEarlierStage = locateInEarlierStage(copies, inImage);
    return copies.flatMap((copy) => {
      const homes = copy.isFromStage ? inEarlierStage : inContext;
      for (const folder of listDestinations(copy, homes)) inImage.add(folder);
      const manifest = copy.sources.find((source) => isManifest(source) && homes.includes(folderOf(source, copy)));
      if (manifest === undefined || lastInstall === undefined || copy.start > lastInstall.start) return [];
      const tarball = joinPath(path.posix.dirname(manifest), name);
      if (copies.some(({ sources }) => sources.some((source) => joinPath(source) === tarball))) return [];
      // ADD would unpack it.
      return [{ at: copy.start, line: ['COPY', ...copy.flags, tarball, `${copy.folder}/`].join(' ') }];
    });
  });
  const end = usualLineEnd(before);
  const after = lines.reduceRight((text, { at, line }) => text.slice(0, at) + line + end + text.slice(at), before);
  return lines.length === 0 ? [] : [{ file, before, after }];
}

function readCopies(stages: readonly (readonly Instruction[])[]): readonly (readonly Copy[])[] {
  const workdirs = new Map<string, string>();
  return stages.map(([from, ...instructions]) => {
    const [image = '', , stageName] = from?.rest.replace(/--\S+\s+/g, '').split(/\s+/) ?? [];
    let workdir = workdirs.get(image) ?? '/';
    const copies: Copy[] = [];
    for (const instruction of instructions) {
      if (instruction.keyword === 'WORKDIR')
        workdir = path.posix.resolve(workdir, instruction.rest.replaceAll('"', ''));
      if (instruction.keyword === 'COPY' || instruction.keyword === 'ADD') copies.push(readCopy(instruction, workdir));
    }
    if (stageName !== undefined) workdirs.set(stageName, workdir);
    return copies;
  });
}

function readCopy({ rest, start }: Instruction, workdir: string): Copy {
  const flags = rest.match(/(?<=^|\s)--\S+/g) ?? [];
  const sources: string[] = rest.replace(/(?<=^|\s)--\S+/g, '').match(/[^\s"[\],]+/g) ?? [];
  const target = (sources.pop() ?? '').replace(/(?<=^|\/)package\.json$/, '') || '.';
  const isFromStage = flags.some((flag) => flag.startsWith('--from='));
  const absoluteFolder = path.posix.resolve(workdir, target);
  return { start, flags, sources, folder: target.replace(/\/$/, ''), absoluteFolder, isFromStage };
}

/** Returns what `home` may be called in the build context, which is the project's root or the Dockerfile's folder. */
function locateInContext(copies: readonly Copy[], dockerfile: string, home: string): readonly string[] {
  const sources = copies.filter(({ isFromStage }) => !isFromStage).flatMap((copy) => copy.sources);
  if (sources.some((source) => home !== '.' && isInFolder(joinPath('.', source), home))) return [home];
  return [home, path.posix.relative(path.posix.dirname(dockerfile), home) || '.'];
}

/**
 * Returns the folders of earlier stages that have the tarball. A base image may set a working directory that the
 * Dockerfile does not show, so a stage that takes just one package.json is trusted to take the right one.
 */
function locateInEarlierStage(copies: readonly Copy[], known: ReadonlySet<string>): readonly string[] {
  const taken = copies
    .filter(({ isFromStage }) => isFromStage)
    .flatMap((copy) => copy.sources.filter(isManifest).map((source) => folderOf(source, copy)));
  const isKnownLayout = taken.some((folder) => [...known].some((each) => isInFolder(each, folder)));
  return new Set(taken).size === 1 && !isKnownLayout ? taken : [...known];
}

/** Returns where a copy puts one of `homes`, by its package.json or as part of a folder. */
function listDestinations(copy: Copy, homes: readonly string[]): readonly string[] {
  return copy.sources.flatMap((source) => {
    if (isManifest(source)) return homes.includes(folderOf(source, copy)) ? [copy.absoluteFolder] : [];
    const copied = toSourcePath(source, copy);
    return homes
      .filter((home) => isInFolder(home, copied))
      .map((home) => joinPath(copy.absoluteFolder, path.posix.relative(copied, home)));
  });
}

function isManifest(source: string): boolean {
  return MANIFEST.test(path.posix.basename(source));
}

function folderOf(source: string, copy: Copy): string {
  return toSourcePath(path.posix.dirname(source), copy);
}

/** A path in another stage counts from that stage's root, and any other from the build context. */
function toSourcePath(source: string, { isFromStage }: Copy): string {
  return joinPath(isFromStage ? '/' : '.', source);
}
