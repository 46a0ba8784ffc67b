import type { Finding, Subscriber } from '../../core/finding.js';
import type { Span } from '../../core/place.js';
import type { Warning } from '../../core/warning.js';
import type { CallFact, Expression, FunctionFact, Range } from '../../ir/facts.js';
import { expressionsBelow } from '../../ir/visit.js';
import type { InterpreterState } from '../interpreter/state.js';
import type { Program } from '../symbols/program.js';

/** An expression and its file. */
export interface Located<E extends Expression = Expression> {
  readonly file: string;
  readonly fact: E;
}

/** What the rules know of a project. */
export interface Surroundings {
  readonly state: InterpreterState;
  readonly findings: readonly Finding[];
  readonly subscribers: readonly Subscriber[];
  /** Text of a span, on one line and not too long. */
  readonly textOf: (span: Span) => string;
}

/** One way from a finding's handler to its publish. */
export interface Site extends Surroundings {
  readonly finding: Finding;
  /** The calls on that way, outermost first. The last one publishes. */
  readonly calls: readonly [Located<CallFact>, ...Located<CallFact>[]];
}

/** Returns its evidence that the message of a site does not announce the write, or null. */
export type WarningRule = (site: Site) => Warning | null;

export function encloses(outer: Range, inner: Range): boolean {
  return outer.start <= inner.start && inner.end <= outer.end;
}

export function toSpan({ file, fact }: Located): Span {
  return { file, start: fact.start, end: fact.end };
}

/** Returns the functions around a span, innermost first. */
export function listFunctionsAround(program: Program, span: Span): readonly FunctionFact[] {
  return program
    .facts(span.file)
    .functions.filter((fn) => encloses(fn, span))
    .sort((a, b) => b.start - a.start || a.end - b.end);
}

/** Returns the expressions of the functions in a span, closures included. */
export function listExpressionsIn(program: Program, span: Span): readonly Expression[] {
  return program.facts(span.file).functions.flatMap((fn) => (encloses(span, fn) ? expressionsBelow(fn.body) : []));
}

/** Returns the call that has exactly this span, or null if no function has one, as for a hook or a decorator. */
export function findCall(program: Program, span: Span): Located<CallFact> | null {
  const [fn] = listFunctionsAround(program, span);
  const fact = expressionsBelow(fn?.body ?? []).find(
    (e): e is CallFact => e.kind === 'call' && e.start === span.start && e.end === span.end,
  );
  return fact === undefined ? null : { file: span.file, fact };
}

/** Returns the handler's own calls that lead to its writes, or null if one is not found. */
export function findWriteCalls({ state, finding }: Site): readonly Located<CallFact>[] | null {
  const calls = finding.writes.map((write) => findCall(state.program, (write.path[0] ?? write).span));
  return calls.every((call) => call !== null) ? calls : null;
}

/** Returns the subscribers whose function contains the handler's call. */
export function listSubscribersAround({ subscribers, calls: [{ file, fact }] }: Site): readonly Subscriber[] {
  return subscribers.filter(({ span }) => span.file === file && encloses(span, fact));
}

/** Returns an expression's place, and its text in quotes. */
export function cite({ state, textOf }: Surroundings, e: Located): { file: string; line: number; quote: string } {
  const line = state.program.facts(e.file).lineStarts.findLastIndex((start) => start <= e.fact.start) + 1;
  const { fact } = e;
  const quote = fact.kind === 'call' ? `${textOf(toSpan({ ...e, fact: fact.callee }))}(…)` : textOf(toSpan(e));
  return { file: e.file, line, quote: `'${quote}'` };
}
