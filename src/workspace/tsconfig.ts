import { posix } from 'node:path';
import { ts } from '../core/typescript.js';
import { toObject, toStrings } from './json.js';
import { foldersUp, joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

type Reader = Pick<Workspace, 'read'>;

/** A tsconfig with what it inherits. Its paths are relative to the project. */
export interface Tsconfig {
  readonly file: string;
  readonly options: ts.CompilerOptions;
  /** The folder that `options.paths` are relative to. */
  readonly pathsBase: string;
  readonly globs: { readonly include?: readonly string[]; readonly exclude?: readonly string[] };
  /** False if a file that it extends is missing, as a package is before an install. */
  readonly isComplete: boolean;
  /** Where the compiler looked in vain for the files that it extends. */
  readonly missing: readonly string[];
}

/** The compiler needs absolute paths. This root is deep enough for those that lead out of the project. */
const ROOT = '/outside'.repeat(16) + '/project';

/** The compiler's codes for a base that it cannot read or find, or that extends itself. */
const MISSING_BASE = new Set([5083, 6053, 18000]);

/** Returns the tsconfig.json that is nearest to a folder. */
export function findTsconfig(workspace: Reader, folder: string): Tsconfig | null {
  const file = foldersUp(folder)
    .map((each) => joinPath(each, 'tsconfig.json'))
    .find((each) => workspace.read(each) !== null);
  return file === undefined ? null : readTsconfig(workspace, file);
}

/** Reads a tsconfig as the compiler does, which recovers from syntax errors. A missing file is an empty one. */
export function readTsconfig(workspace: Reader, file: string): Tsconfig {
  const toRelative = (absolute: string): string => joinPath(posix.relative(ROOT, absolute));
  const missing: string[] = [];
  const readFile = (absolute: string): string | undefined => {
    const text = workspace.read(toRelative(absolute));
    if (text === null) missing.push(toRelative(absolute));
    return text ?? undefined;
  };
  const host: ts.ParseConfigHost = {
    useCaseSensitiveFileNames: true,
    readFile,
    fileExists: (absolute) => readFile(absolute) !== undefined,
    readDirectory: () => [],
  };
  const [absolute, folder] = [posix.join(ROOT, file), posix.dirname(file)];
  const source = ts.parseJsonText(absolute, workspace.read(file) ?? '{}') as ts.TsConfigSourceFile;
  const parsed = ts.parseJsonSourceFileConfigFileContent(source, host, posix.dirname(absolute), undefined, absolute);
  const { options, errors } = parsed;
  for (const name of ['outDir', 'rootDir', 'baseUrl', 'pathsBasePath'])
    if (typeof options[name] === 'string') options[name] = toRelative(options[name]);
  const readGlobs = (name: string): readonly string[] | undefined => {
    const globs = toObject(parsed.raw)[name];
    return globs === undefined ? undefined : toStrings(globs).map((glob) => joinPath(folder, glob));
  };
  return {
    file,
    options,
    pathsBase: options.baseUrl ?? (options['pathsBasePath'] as string | undefined) ?? folder,
    globs: { include: readGlobs('include'), exclude: readGlobs('exclude') },
    isComplete: !errors.some(({ code }) => MISSING_BASE.has(code)),
    missing,
  };
}
