import path from 'node:path';
import { oncePerText } from '../core/memo.js';
import { ts } from '../core/typescript.js';
import { globalTypePackages } from './global-types.js';

/** Texts in memory, by their absolute paths. */
export type Texts = ReadonlyMap<string, string>;

export interface CompilerError {
  readonly code: number;
  readonly line: number;
  readonly message: string;
}

/** Returns the errors of each of `files`, in a project that has these texts. */
export type FindErrors = (texts: Texts, files: readonly string[]) => ReadonlyMap<string, readonly CompilerError[]>;

/** Whether a folder holds one of the texts, at any depth. */
export function isInTexts(texts: Texts, folder: string): boolean {
  const prefix = path.resolve(folder) + path.sep;
  return texts.keys().some((file) => file.startsWith(prefix));
}

export function toCompilerError({ code, file, start = 0, messageText }: ts.Diagnostic): CompilerError {
  const line = (file?.getLineAndCharacterOfPosition(start).line ?? 0) + 1;
  return { code, line, message: ts.flattenDiagnosticMessageText(messageText, ' ') };
}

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

/** A program of these texts, and of what they import from disk. */
export function programOf(texts: Texts, options: ts.CompilerOptions): ts.Program {
  const readFile = (file: string): string | undefined => texts.get(path.resolve(file)) ?? ts.sys.readFile(file);
  const settings = ts.createDocumentRegistry().getKeyForCompilationSettings({ ...options, pathsBasePath: undefined });
  const host: ts.CompilerHost = {
    ...ts.createCompilerHost(options),
    readFile,
    jsDocParsingMode: ts.JSDocParsingMode.ParseForTypeErrors,
    fileExists: (file) => texts.has(path.resolve(file)) || ts.sys.fileExists(file),
    directoryExists: oncePerText((folder) => ts.sys.directoryExists(folder) || isInTexts(texts, folder)),
    getSourceFile(file, how) {
      const [text, key] = [readFile(file), `${settings}|${file}`];
      if (text === undefined) return undefined;
      if (parsed.get(key)?.text !== text) parsed.set(key, ts.createSourceFile(file, text, how));
      return parsed.get(key);
    },
  };
  return ts.createProgram({ rootNames: [...texts.keys()], options, host });
}
