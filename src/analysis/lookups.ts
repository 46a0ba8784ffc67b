import type { FunctionRef, ResolvedCall } from '../core/finding.js';
import { oncePerText } from '../core/memo.js';
import type { Span } from '../core/place.js';
import { parseScript } from '../frontends/typescript/parse.js';
import type { FunctionFact } from '../ir/facts.js';
import type { Workspace } from '../workspace/workspace.js';
import type { Analysis } from './analysis.js';
import { functionRef } from './interpreter/state.js';
import type { Program } from './symbols/program.js';

/** Returns a function that finds the calls within a span, in source order. The index is built on first use. */
export function indexCalls(calls: readonly ResolvedCall[]): (span: Span) => readonly ResolvedCall[] {
  let byFile: ReadonlyMap<string, readonly ResolvedCall[]> | undefined;
  const sortedIn = oncePerText((file) => {
    byFile ??= Map.groupBy(calls, ({ span }) => span.file);
    return (byFile.get(file) ?? []).toSorted((a, b) => a.span.start - b.span.start || b.span.end - a.span.end);
  });
  return ({ file, start, end }) => sortedIn(file).filter(({ span }) => span.start >= start && span.end <= end);
}

/** Returns the function with exactly this span, or the innermost one around it. */
export function functionAt(program: Program, { file, start, end }: Span): FunctionRef | null {
  let best: FunctionFact | null = null;
  for (const fact of program.files.get(file)?.functions ?? []) {
    if (fact.start > start || fact.end < end) continue;
    if (best === null || (fact.start >= best.start && fact.end <= best.end)) best = fact;
    if (fact.start === start && fact.end === end) break;
  }
  return best === null ? null : functionRef({ program }, file, best);
}

export function implementationsOf(
  program: Program,
  file: string,
  typeName: string,
): readonly FunctionRef['className'][] {
  const symbol = program.lookup(file, typeName);
  return symbol === null ? [] : program.concreteClasses(symbol).map((ref) => program.classFact(ref).name);
}

/** Returns what an analysis of scripts offers besides its result. */
export function lookupsIn(
  workspace: Workspace,
  program: Program,
  calls: readonly ResolvedCall[],
): Omit<Analysis, 'result'> {
  return {
    facts: program.files,
    calls: () => calls,
    functionAt: (span) => functionAt(program, span),
    callsIn: indexCalls(calls),
    sourceFile: (file) => {
      const text = program.files.has(file) ? workspace.read(file) : null;
      return text === null ? null : parseScript(file, text);
    },
    implementations: (file, typeName) => implementationsOf(program, file, typeName),
  };
}
