import { createRequire } from 'node:module';
import path from 'node:path';
import { ts } from '../core/typescript.js';
import { isInTexts, toCompilerError, type FindErrors, type Texts } from './compiler.js';
import { isOnNativeCompiler, withOwnNativeCompiler } from './native-compiler.js';

/**
 * Returns the files, among these texts, that the project's installed TypeScript compiles without an error. Returns none if
 * the project has no compiler, or the same version as outboxify. Paths are absolute.
 */
export function acceptedByOwnCompiler(tsconfig: string, texts: Texts, files: readonly string[]): readonly string[] {
  const own = files.length === 0 ? null : loadCompiler(tsconfig);
  const errors = own === null || own.version === ts.version ? null : compile(own, tsconfig, { texts, files });
  return files.filter((file) => errors?.get(file)?.length === 0);
}

/** Returns what the project's installed TypeScript has against each of these texts, or null if it cannot be run. */
export function errorsOfOwnCompiler(tsconfig: string, texts: Texts): ReturnType<FindErrors> | null {
  const files = [...texts.keys()];
  if (isOnNativeCompiler(tsconfig)) return withOwnNativeCompiler(tsconfig, (findErrors) => findErrors(texts, files));
  const own = loadCompiler(tsconfig);
  return own === null ? null : compile(own, tsconfig, { texts, files });
}

function compile(
  own: typeof ts,
  tsconfig: string,
  { texts, files }: { readonly texts: Texts; readonly files: readonly string[] },
): ReturnType<FindErrors> | null {
  const options = own.getParsedCommandLineOfConfigFile(
    tsconfig,
    { noEmit: true, incremental: false, composite: false },
    { ...own.sys, readDirectory: () => [], onUnRecoverableConfigFileDiagnostic: () => undefined },
  )?.options;
  if (options === undefined) return null;
  const readFile = (file: string): string | undefined => texts.get(path.resolve(file)) ?? own.sys.readFile(file);
  const host: ts.CompilerHost = {
    ...own.createCompilerHost(options),
    readFile,
    jsDocParsingMode: ts.JSDocParsingMode.ParseForTypeErrors,
    fileExists: (file) => texts.has(path.resolve(file)) || own.sys.fileExists(file),
    directoryExists: (folder) => own.sys.directoryExists(folder) || isInTexts(texts, folder),
    getSourceFile(file, how) {
      const text = readFile(file);
      return text === undefined ? undefined : own.createSourceFile(file, text, how);
    },
  };
  const program = own.createProgram({ rootNames: files, options, host });
  return new Map(
    files.flatMap((file) => {
      const source = program.getSourceFile(file);
      if (source === undefined) return [];
      const errors = [...program.getSyntacticDiagnostics(source), ...program.getSemanticDiagnostics(source)];
      // That option's errors are found only by the emit of declarations.
      if (options.isolatedDeclarations === true) errors.push(...program.getDeclarationDiagnostics(source));
      return [[file, errors.map(toCompilerError)] as const];
    }),
  );
}

function loadCompiler(tsconfig: string): typeof ts | null {
  try {
    const loaded = createRequire(tsconfig)('typescript') as Partial<typeof ts>;
    return typeof loaded.createProgram === 'function' ? (loaded as typeof ts) : null;
  } catch {
    return null;
  }
}
