/** Checks types with TypeScript 7, which runs as a process of its own. It gets the changed texts and its tsconfig in memory. */
import { createRequire } from 'node:module';
import path from 'node:path';
import { ts } from '../core/typescript.js';
import { packageRoot } from '../workspace/package.js';
import { isInTexts, type CompilerError, type FindErrors, type Texts } from './compiler.js';

interface Diagnostic {
  readonly pos: number;
  readonly code: number;
  readonly text: string;
  readonly messageChain?: readonly Diagnostic[];
}

type Program = Record<`get${'Syntactic' | 'Semantic' | 'Declaration'}Diagnostics`, (file: string) => Diagnostic[]> & {
  getCompilerOptions(): { readonly isolatedDeclarations?: boolean };
};

interface Snapshot {
  getProjects(): readonly { readonly program: Program }[];
}

/** What is used of the API. 7.0 has `updateSnapshot` where later releases have `createSnapshot`. */
interface Api {
  parseConfigFile(file: string): { readonly fileNames: readonly string[] };
  createSnapshot?(request: object): Snapshot;
  updateSnapshot(request: object): Snapshot;
  close(): void;
  /** Not public. */
  readonly client?: { readonly channel?: { readonly child?: { kill(signal: string): void } } };
}

interface Client {
  readonly API: new (options: object) => Api;
}

interface Launch {
  readonly client: Client;
  readonly options: object;
  readonly compilerOptions: object;
  /** Returns the files that the program starts from. */
  listRoots(api: Api, texts: Texts, files: readonly string[]): readonly string[];
}

/** The diagnostics of TypeScript 6 for options that 7 has removed, and for a `module` that does not fit its resolution. */
const UNUSABLE_OPTIONS = [5095, 5101, 5102, 5107, 5108, 5109, 5110];

/** Whether the TypeScript that the project has installed is 7 or later. */
export function isOnNativeCompiler(tsconfig: string): boolean {
  try {
    return Number.parseInt((createRequire(tsconfig)('typescript/package.json') as { version: string }).version) >= 7;
  } catch {
    return false;
  }
}

/** Runs `work` with the project's TypeScript 7, on all files of its tsconfig. Returns null if that compiler cannot be run. */
export function withOwnNativeCompiler<T>(tsconfig: string, work: (findErrors: FindErrors) => T): T | null {
  return run(tsconfig, work, () => {
    const load = createRequire(tsconfig);
    const { exports } = load('typescript/package.json') as { exports: object };
    return {
      client: load('./sync' in exports ? 'typescript/sync' : 'typescript/unstable/sync') as Client,
      options: {},
      compilerOptions: {},
      listRoots: (api, _texts, files) => [...api.parseConfigFile(tsconfig).fileNames, ...files],
    };
  });
}

/**
 * Runs `work` with the TypeScript 7 that comes with outboxify, on the program that `programOf` would make. Returns null if
 * it is not installed for this platform, or does not know the options.
 */
export function withShippedNativeCompiler<T>(
  tsconfig: string,
  options: ts.CompilerOptions,
  work: (findErrors: FindErrors) => T,
): T | null {
  if (hasUnusableOptions(options)) return null;
  return run(tsconfig, work, () => {
    const load = createRequire(path.join(packageRoot(), 'package.json'));
    const manifest = load.resolve(`@typescript/typescript-${process.platform}-${process.arch}/package.json`);
    return {
      client: load('./dist/native-client/index.js') as Client,
      options: { tsserverPath: path.join(manifest, '../lib', process.platform === 'win32' ? 'tsc.exe' : 'tsc') },
      compilerOptions: { types: options.types, ...replaceBaseUrl(options) },
      listRoots: (_api, texts) => [...texts.keys()],
    };
  });
}

function hasUnusableOptions(options: ts.CompilerOptions): boolean {
  const asked = { ...options, baseUrl: undefined, ignoreDeprecations: undefined, types: [] };
  const program = ts.createProgram({ rootNames: [], options: asked as unknown as ts.CompilerOptions });
  return program.getOptionsDiagnostics().some(({ code }) => UNUSABLE_OPTIONS.includes(code));
}

/** TypeScript 7 has no `baseUrl`. These `paths` mean the same. */
function replaceBaseUrl({ baseUrl, paths = {} }: ts.CompilerOptions): object {
  if (baseUrl === undefined) return {};
  const targets = Object.entries({ ...paths, '*': [...(paths['*'] ?? []), '*'] }).map(
    ([pattern, folders]) => [pattern, folders.map((each) => path.resolve(baseUrl, each))] as const,
  );
  return { baseUrl: null, paths: Object.fromEntries(targets) };
}

function run<T>(tsconfig: string, work: (findErrors: FindErrors) => T, prepare: () => Launch): T | null {
  const config = path.join(path.dirname(tsconfig), 'tsconfig.outboxify.json');
  let api: Api | undefined;
  let inMemory: Texts = new Map();
  try {
    const launch = prepare();
    const isFirstRelease = !('createSnapshot' in (launch.client.API.prototype as object));
    // With `undefined`, the compiler asks the disk.
    const fs = {
      readFile: (file: string) => inMemory.get(path.resolve(file)),
      fileExists: (file: string) => inMemory.has(path.resolve(file)) || undefined,
      directoryExists: (folder: string) => isInTexts(inMemory, folder) || undefined,
    };
    const opened = new launch.client.API({
      cwd: path.dirname(tsconfig),
      ...launch.options,
      ...(isFirstRelease && { fs }),
    });
    api = opened;
    return work((texts, files) => {
      const settings = {
        extends: tsconfig,
        files: [...new Set(launch.listRoots(opened, texts, files))],
        include: [],
        compilerOptions: { noEmit: true, incremental: false, composite: false, ...launch.compilerOptions },
      };
      const changed = [...inMemory.keys()];
      inMemory = new Map([...texts, [config, JSON.stringify(settings)]]);
      const openProjects = [config];
      const snapshot =
        opened.createSnapshot?.({ openProjects, fileSystem: { kind: 'layer', files: Object.fromEntries(inMemory) } }) ??
        opened.updateSnapshot({ openProjects, fileChanges: { changed } });
      const [project] = snapshot.getProjects();
      if (project === undefined) throw new Error(`'${tsconfig}' was not opened`);
      return new Map(files.map((file) => [file, listErrors(project.program, file, texts.get(file) ?? '')]));
    });
  } catch {
    return null;
  } finally {
    if (api !== undefined) stop(api);
  }
}

function stop(api: Api): void {
  try {
    // When it is asked to stop, 7.0 prints 'context canceled' to the user's terminal.
    if (api.createSnapshot === undefined) api.client?.channel?.child?.kill('SIGKILL');
    api.close();
  } catch {
    // The process has ended already.
  }
}

function listErrors(program: Program, file: string, text: string): readonly CompilerError[] {
  const flatten = (each: Diagnostic): string => [each.text, ...(each.messageChain ?? []).map(flatten)].join(' ');
  return [
    ...program.getSyntacticDiagnostics(file),
    ...program.getSemanticDiagnostics(file),
    ...(program.getCompilerOptions().isolatedDeclarations === true ? program.getDeclarationDiagnostics(file) : []),
  ].map((each) => ({ code: each.code, line: text.slice(0, each.pos).split('\n').length, message: flatten(each) }));
}
