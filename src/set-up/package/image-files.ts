// Follows some of a project's files through the stages of a Dockerfile, to tell what each install has.
import path from 'node:path';
import { matchesGlob } from '../../core/glob.js';
import { parseStages, type Instruction } from '../../workspace/dockerfile.js';
import { foldersUp, isInFolder, joinPath } from '../../workspace/paths.js';
import { findInstalls, runsScript } from './install-commands.js';

const { basename, dirname, relative, resolve } = path.posix;

/** By absolute path. A build context has its files below `/`. */
export type Files = ReadonlyMap<string, PlacedFile>;

export interface PlacedFile {
  /** Its path in the project. */
  readonly file: string;
  /** Missing in the build context, and for what a command has written. */
  readonly origin?: {
    readonly transfer: Transfer;
    readonly workdir: string;
    readonly files: Files;
    readonly at: string;
  };
}

/** A `COPY`, an `ADD` or a bind mount. */
export interface Transfer {
  readonly start: number;
  readonly isMount: boolean;
  readonly flags: readonly string[];
  /** A stage or an image. Undefined for the build context. */
  readonly from: string | undefined;
  readonly sources: readonly string[];
  readonly target: string;
}

export interface InstallStep {
  /** Where it installs. Empty for a script, which only may install. */
  readonly folders: readonly string[];
  readonly files: Files;
}

interface Stage {
  readonly files: Map<string, PlacedFile>;
  /** Null until the Dockerfile sets it. */
  workdir: string | null;
}

export function traceInstalls(text: string, context: string, followed: readonly string[]): InstallStep[] {
  const inContext: Files = new Map(
    followed.filter((file) => isInFolder(file, context)).map((file) => [`/${relative(context, file)}`, { file }]),
  );
  const stages = new Map<string, Stage>();
  const steps: InstallStep[] = [];
  for (const [index, [from, ...instructions]] of parseStages(text).entries()) {
    const [image = '', , name] = (from?.rest ?? '')
      .toLowerCase()
      .replace(/--\S+\s+/g, '')
      .split(/\s+/);
    const base = stages.get(image);
    const stage: Stage = { files: new Map(base?.files), workdir: base?.workdir ?? null };
    if (image.includes('onbuild')) steps.push({ folders: ['/'], files: new Map() });
    const startCommands: string[] = [];
    for (const instruction of instructions) {
      const { keyword, rest } = instruction;
      const workdir = stage.workdir ?? '/';
      if (keyword === 'WORKDIR') stage.workdir = resolve(workdir, rest.replaceAll('"', ''));
      if (['CMD', 'ENTRYPOINT', 'ONBUILD'].includes(keyword)) startCommands.push(rest);
      const files = keyword === 'RUN' ? new Map(stage.files) : stage.files;
      const transferred = readTransfers(instruction).flatMap((transfer) => {
        const source =
          transfer.from === undefined ? inContext : filesFor(transfer, stages.get(transfer.from.toLowerCase()));
        return applyTransfer(transfer, source, workdir);
      });
      for (const [at, placed] of transferred) files.set(at, placed);
      if (keyword !== 'RUN') continue;
      const command = rest.replace(/^(?:--\S+\s+)*/, '');
      const folders = findInstalls(command, workdir);
      if (folders.length > 0 || runsScript(command)) steps.push({ folders, files });
      applyCommand(command, stage.files, workdir);
    }
    const folders = findInstalls(startCommands.join('\n'), stage.workdir ?? '/');
    const startsScript = startCommands.some((command) => /\.sh\b|entrypoint/.test(command));
    if (folders.length > 0 || startsScript) steps.push({ folders, files: stage.files });
    for (const key of [String(index), name ?? []].flat()) stages.set(key, stage);
  }
  return steps;
}

export function readTransfers({ keyword, rest, start }: Instruction): Transfer[] {
  const flags: string[] = /^(?:--\S+\s+)*/.exec(rest)?.[0].match(/\S+/g) ?? [];
  if (keyword === 'RUN') return flags.flatMap((flag) => readMount(flag, start));
  if (keyword !== 'COPY' && keyword !== 'ADD') return [];
  const sources: string[] = rest.replace(/^(?:--\S+\s+)*(?:\[(.*)\]$)?/, '$1').match(/[^\s",]+/g) ?? [];
  const target = sources.pop() ?? '.';
  const from = flags.find((flag) => flag.startsWith('--from='))?.slice('--from='.length);
  return [{ start, isMount: false, flags, from, sources, target }];
}

function readMount(flag: string, start: number): Transfer[] {
  const option = (names: string): string | undefined => new RegExp(`[=,](?:${names})="?([^,"]+)`).exec(flag)?.[1];
  if (!flag.startsWith('--mount=') || (option('type') ?? 'bind') !== 'bind') return [];
  const [source = '.', target = '.'] = [option('source|src'), option('target|dst|destination')];
  return [{ start, isMount: true, flags: [], from: option('from'), sources: [source], target }];
}

/** A base image may set a working directory that the Dockerfile does not show. A later stage's copy of the manifest names it. */
function filesFor({ sources }: Transfer, stage: Stage | undefined): Files {
  if (stage === undefined) return new Map();
  const folder = dirname(resolve('/', sources[0] ?? '.'));
  const isKnown = stage.workdir !== null || [...stage.files.keys()].some((at) => isInFolder(at, folder));
  if (isKnown || /\/(?:dist|build|out)\b/.test(folder)) return stage.files;
  return new Map([...stage.files].map(([at, placed]) => [joinPath(folder, at), placed]));
}

function applyTransfer(transfer: Transfer, files: Files, workdir: string): [string, PlacedFile][] {
  const { sources, target, flags } = transfer;
  const excluded = flags.flatMap((flag) => /^--exclude=(.+)/.exec(flag)?.[1]?.replace(/["']/g, '') ?? []);
  return sources.flatMap((source) =>
    [...files].flatMap(([at, { file }]): [string, PlacedFile][] => {
      const pattern = resolve('/', source);
      const matched = foldersUp(at).find((each) => each === pattern || matchesGlob(each, pattern));
      if (matched === undefined || excluded.some((glob) => matchesGlob(file, `**/${glob}`))) return [];
      const namesFile = transfer.isMount || /\.(?:json|lock|yaml|tgz)$/.test(target);
      const inTarget = matched === at && !namesFile ? basename(at) : relative(matched, at);
      const to = resolve(workdir, target, flags.includes('--parents') ? at.slice(1) : inTarget);
      return [[to, { file, origin: { transfer, workdir, files, at } }]];
    }),
  );
}

/** `turbo prune` writes the manifests and the lock file to `out`. Others prune by deleting all but those. */
function applyCommand(command: string, files: Map<string, PlacedFile>, workdir: string): void {
  const deletes = /\bfind\b.*(?:!|-not)\s.*(?:\brm\b|-delete)|\brm\b[^;&]*\*\.tgz/.test(command);
  const prunes = /\bturbo\S*\s+prune\b/.test(command);
  const out = resolve(workdir, /--out-dir[= ](\S+)/.exec(command)?.[1] ?? 'out');
  const parts = command.includes('--docker') ? ['.', 'json', 'full'] : ['.'];
  for (const [at, { file }] of [...files]) {
    const isTarball = file.endsWith('.tgz');
    if (deletes && isTarball) files.delete(at);
    if (!prunes || isTarball || relative(workdir, at).startsWith('..')) continue;
    for (const part of parts) files.set(resolve(out, part, relative(workdir, at)), { file });
  }
}
