import type { SkippedFile } from '../core/report.js';
import type { Cache } from './cache.js';
import { isDeclaration } from './paths.js';
import { findBundleAround } from './bundle.js';
import { isPackageSource, readPackageSource } from './runtime-package.js';

/** What lies beside a project that is a member of a workspace, or a part of a package: its code may be what the project runs. */
export interface Surroundings {
  /** The folder that holds both, from the project: `../..`. */
  readonly root: string;
  /** The project from there: `apps/orders`. */
  readonly project: string;
  /** The files beside the project that the tool may look at, from the project: `../../libs/bus/index.ts`. */
  files(): readonly string[];
}

/** The files of one project as the tool sees them. Reading is the only thing it does; writing goes through a sink. */
export interface Workspace {
  /** Absolute path of the project root. */
  readonly root: string;
  /** Every file the tool may look at: relative, with `/`, sorted; without what git ignores, build output and dependencies. */
  files(): readonly string[];
  /** Files that only declare types, `global.d.ts`, listed alike. */
  declarations(): readonly string[];
  /** Text of a file (also of one that `files` leaves out, or of the surroundings); null when it is missing or unreadable. */
  read(file: string): string | null;
  /** Symbolic links within the project, and the path that each stands for; files behind them are listed under their own names. */
  links(): ReadonlyMap<string, string>;
  /** Only a project on disk has it. Use `listRepositoryFiles`, which also knows of an overlay. */
  repositoryFiles?(): readonly string[];
  /** Null: the project stands alone. */
  readonly surroundings: Surroundings | null;
  /** Files that were asked for and could not be read as text. */
  skipped(): readonly SkippedFile[];
  /** The texts that an overlay has in place of those on disk. Null: the file is deleted. */
  readonly overlaid?: ReadonlyMap<string, string | null>;
  /** The facts of each file, the interpreter's results, the last scan's report and verdicts, and failed rewrites. Undefined: nothing is cached. */
  readonly caches?: {
    readonly facts: Cache;
    readonly phpFacts?: Cache;
    readonly analysis: Cache;
    readonly phpAnalysis?: Cache;
    /** The interpreter's results for the last change that was tried in memory. */
    readonly proposed?: Cache;
    readonly phpProposed?: Cache;
    readonly result?: Cache;
    readonly plans?: Cache;
    readonly obstacles?: Cache;
    readonly refusals?: Cache;
  };
}

/** A workspace that reads each file once. */
export interface RereadWorkspace extends Workspace {
  /** The files that were read so far. */
  readonly texts: ReadonlyMap<string, string | null>;
}

/**
 * The same workspace with some files changed in memory: how a rewrite is verified before anything is written.
 * A null content means that the file does not exist.
 */
export function overlay(workspace: Workspace, changes: ReadonlyMap<string, string | null>): Workspace {
  // Asked for again and again, and the same as long as the overlay is.
  let listed: readonly string[] | null = null;
  const list = (): readonly string[] => {
    const files = new Set(workspace.files());
    for (const [file, content] of changes) {
      if (content === null) files.delete(file);
      else if (!isBeside(file) && findBundleAround(file) === null) files.add(file);
    }
    return [...files].sort();
  };
  return {
    root: workspace.root,
    files: () => (listed ??= list()),
    declarations: () => workspace.declarations(),
    read: (file) => (changes.has(file) ? (changes.get(file) ?? null) : workspace.read(file)),
    links: () => workspace.links(),
    repositoryFiles: () => workspace.repositoryFiles?.() ?? [],
    surroundings: workspace.surroundings,
    skipped: () => workspace.skipped(),
    overlaid: workspace.overlaid === undefined ? changes : new Map([...workspace.overlaid, ...changes]),
    caches: workspace.caches && toOverlayCaches(workspace.caches),
  };
}

/** The same workspace for a thread that may be ended at any time, and so must write nothing. */
export function withReadOnlyCaches({ caches, ...workspace }: Workspace): Workspace {
  return {
    ...workspace,
    caches: caches && toOverlayCaches({ ...caches, proposed: undefined, phpProposed: undefined, refusals: undefined }),
  };
}

type Caches = NonNullable<Workspace['caches']>;

/** The next run finds the project with the change or without it, so the analyses of both are kept. */
function toOverlayCaches({ facts, phpFacts, analysis, phpAnalysis, proposed, phpProposed, refusals }: Caches): Caches {
  return {
    facts: readOnly(facts),
    phpFacts: phpFacts && readOnly(phpFacts),
    analysis: readOnly(analysis, proposed),
    phpAnalysis: phpAnalysis && readOnly(phpAnalysis, phpProposed),
    proposed,
    phpProposed,
    refusals,
  };
}

/** New entries go to `other`, if there is one. */
function readOnly(cache: Cache, other?: Cache): Cache {
  return { ...cache, replace: (entries) => other?.replace(entries) };
}

/** The same workspace as it is now, for work that looks at files again and again. */
export function readingOnce(workspace: Workspace): RereadWorkspace {
  const texts = new Map<string, string | null>();
  const read = (file: string): string | null => {
    let text = texts.get(file);
    if (text === undefined) texts.set(file, (text = workspace.read(file)));
    return text;
  };
  return { ...workspace, read, texts };
}

/** A workspace that exists in memory only. */
export function memoryWorkspace(files: Readonly<Record<string, string>>, root = '/project'): Workspace {
  return {
    root,
    files: () =>
      Object.keys(files)
        .filter((file) => !isDeclaration(file) && findBundleAround(file) === null)
        .sort(),
    declarations: () => Object.keys(files).filter(isDeclaration).sort(),
    read: (file) => (isPackageSource(file) ? readPackageSource(file) : (files[file] ?? null)),
    links: () => new Map(),
    surroundings: null,
    skipped: () => [],
  };
}

/** The files of a workspace that lie in a folder, however deep; `.` is the root. Takes no longer in a large workspace: its list is sorted. */
export function filesIn(workspace: Pick<Workspace, 'files'>, folder: string): readonly string[] {
  const files = workspace.files();
  const countBefore = (path: string): number => {
    let [low, high] = [0, files.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((files[middle] as string) < path) low = middle + 1;
      else high = middle;
    }
    return low;
  };
  // `0` is the character behind `/`.
  return folder === '.' ? files : files.slice(countBefore(`${folder}/`), countBefore(`${folder}0`));
}

/** Whether a path, as the project sees it, leads out of the project. */
export function isBeside(file: string): boolean {
  return file === '..' || file.startsWith('../');
}
