/** Finds the type errors that a change adds, and chooses the compiler for that. */
import type { ts } from '../core/typescript.js';
import { programOf, toCompilerError, type FindErrors, type Texts } from './compiler.js';
import { isOnNativeCompiler, withOwnNativeCompiler, withShippedNativeCompiler } from './native-compiler.js';
import { acceptedByOwnCompiler } from './own-compiler.js';

/** All paths are absolute. */
export interface Comparison {
  readonly tsconfig: string;
  readonly options: ts.CompilerOptions;
  readonly before: Texts;
  readonly after: Texts;
  /** The files to check. */
  readonly files: readonly string[];
  /** Those of them that the change adds. */
  readonly generated: readonly string[];
}

interface NewError {
  readonly file: string;
  readonly message: string;
}

interface NewErrors {
  readonly errors: readonly NewError[];
  /** True if the project's TypeScript 7 could not be run, so that TypeScript 6 had to take its place. */
  readonly isSubstitute: boolean;
}

const MAX_MESSAGE_LENGTH = 300;

export function findNewErrors(comparison: Comparison): NewErrors {
  const { tsconfig, options } = comparison;
  const compareWith = (findErrors: FindErrors): readonly NewError[] => compare(comparison, findErrors);
  if (isOnNativeCompiler(tsconfig)) {
    const errors = withOwnNativeCompiler(tsconfig, compareWith);
    return { errors: errors ?? compareInProcess(comparison), isSubstitute: errors === null };
  }
  // TypeScript 7 is several times as fast, but it must not refuse a change to a project that does not use it.
  const isClean = withShippedNativeCompiler(tsconfig, options, compareWith)?.length === 0;
  return { errors: isClean ? [] : compareInProcess(comparison), isSubstitute: false };
}

function compareInProcess(comparison: Comparison): readonly NewError[] {
  const { tsconfig, options, after, generated } = comparison;
  const findErrors: FindErrors = (texts, files) => {
    const program = programOf(texts, options);
    return new Map(
      files.map((file) => {
        const source = program.getSourceFile(file);
        return [file, source === undefined ? [] : program.getSemanticDiagnostics(source).map(toCompilerError)];
      }),
    );
  };
  // An error in a generated file may come from typings that were written for an older compiler than ours.
  return compare(comparison, findErrors, (failing) =>
    acceptedByOwnCompiler(
      tsconfig,
      after,
      failing.filter((file) => generated.includes(file)),
    ),
  );
}

/** The original is checked only where the result has errors. */
function compare(
  { before, after, files }: Comparison,
  findErrors: FindErrors,
  listExcused: (failing: readonly string[]) => readonly string[] = () => [],
): readonly NewError[] {
  const messagesOf = (errors: ReturnType<FindErrors>, file: string): readonly string[] =>
    (errors.get(file) ?? []).map(({ message }) => message.slice(0, MAX_MESSAGE_LENGTH));
  const found = findErrors(after, files);
  const failing = files.filter((file) => messagesOf(found, file).length > 0);
  const excused = listExcused(failing);
  const left = failing.filter((file) => !excused.includes(file));
  if (left.length === 0) return [];
  const known = findErrors(before, left);
  return left.flatMap((file) =>
    surplus(messagesOf(known, file), messagesOf(found, file)).map((message) => ({ file, message })),
  );
}

function surplus(before: readonly string[], after: readonly string[]): readonly string[] {
  const left = [...before];
  return after.filter((message) => {
    const index = left.indexOf(message);
    if (index === -1) return true;
    left.splice(index, 1);
    return false;
  });
}
