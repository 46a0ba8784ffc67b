import type { Expression, FunctionFact } from '../../ir/facts.js';
import type { Value } from '../domain/values.js';
import { outermost, type Unit } from './dependencies.js';
import type { InterpreterState, Summary } from './state.js';

/** Receives every event by which one function can affect another. */
export interface Observer {
  run(file: string, fact: FunctionFact, summary: Summary): void;
  /** A call or a `new`. `target` is the receiver, or else the callee. */
  call(file: string, e: Extract<Expression, { kind: 'call' | 'new' }>, target: Value, args: readonly Value[]): void;
  /** An assignment to anything but a local variable. */
  assignment(file: string, e: Expression, value: Value): void;
}

/** Limits an analysis to some entries. What they call is interpreted as usual. */
export interface Part {
  /** The starts of the units, by file. The top level of each of these files runs too. */
  readonly entries: ReadonlyMap<string, ReadonlySet<Unit['start']> | 'all'>;
  readonly observer?: Observer;
}

/** Whether a function is to be run as an entry. */
export function isInPart({ part, program }: InterpreterState, file: string, fact: FunctionFact): boolean {
  const starts = part === undefined ? 'all' : part.entries.get(file);
  return starts === 'all' || starts?.has(outermost(program.facts(file), fact).start) === true;
}
