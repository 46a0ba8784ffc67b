import path from 'node:path';
import { oncePerText } from '../core/memo.js';
import { ts } from '../core/typescript.js';
import { globalTypePackages } from './global-types.js';

/** The options of a tsconfig, for a run that writes nothing. */
export function compilerOptions(tsconfig: string): ts.CompilerOptions {
  const own = { noEmit: true, incremental: false, composite: false };
  const options: ts.CompilerOptions =
    ts.getParsedCommandLineOfConfigFile(tsconfig, own, {
      ...ts.sys,
      readDirectory: () => [],
      onUnRecoverableConfigFileDiagnostic: () => undefined,
    })?.options ?? own;
  // Before TypeScript 6, a tsconfig without `types` meant every package in `@types`.
  return { ...options, types: options.types ?? globalTypePackages(options) };
}

/** Typings are most of a program, and the same before and after a rewrite and for the next one: they are parsed once. */
const parsed = new Map<string, ts.SourceFile>();

/** A program of these texts, by their absolute paths, and of what they import from disk. */
export function programOf(texts: ReadonlyMap<string, string>, options: ts.CompilerOptions): ts.Program {
  const readFile = (file: string): string | undefined => texts.get(path.resolve(file)) ?? ts.sys.readFile(file);
  const settings = ts.createDocumentRegistry().getKeyForCompilationSettings({ ...options, pathsBasePath: undefined });
  const host: ts.CompilerHost = {
    ...ts.createCompilerHost(options),
    readFile,
    jsDocParsingMode: ts.JSDocParsingMode.ParseForTypeErrors,
    fileExists: (file) => texts.has(path.resolve(file)) || ts.sys.fileExists(file),
    directoryExists: oncePerText((folder) => {
      const prefix = path.resolve(folder) + path.sep;
      return ts.sys.directoryExists(folder) || [...texts.keys()].some((file) => file.startsWith(prefix));
    }),
    getSourceFile(file, how) {
      const [text, key] = [readFile(file), `${settings}|${file}`];
      if (text === undefined) return undefined;
      if (parsed.get(key)?.text !== text) parsed.set(key, ts.createSourceFile(file, text, how));
      return parsed.get(key);
    },
  };
  return ts.createProgram({ rootNames: [...texts.keys()], options, host });
}
