import type { FunctionRef } from '../../core/finding.js';
import { nextEntry } from '../domain/lists.js';
import { moduleRef } from '../symbols/keys.js';
import type { AsyncContextState } from './async-context.js';
import { recordFailure } from './internal-errors.js';
import type { InterpreterState } from './state.js';

/** Steps that one entry may take. */
export const BUDGET = 40_000;
const LEAST_BUDGET = 250;
/** No package gets less than this because of what others have used up. */
const FAIR_BUDGET = 2_000;
/** So many entries work in vain before the next ones get half as much. */
const PATIENCE = 2;
/** So many steps of all entries together, and the next ones get half as much, too: the largest projects take minutes, not hours. */
const SHARE = 200_000;

const NOTHING_KEPT: AsyncContextState['values'] = new Map();

function budgetFor({ inVain, spent }: InterpreterState, home: string): number {
  const [own, all] = [inVain.get(home) ?? 0, [...inVain.values()].reduce((sum, each) => sum + each, 0)];
  return Math.max(
    LEAST_BUDGET,
    FAIR_BUDGET / 2 ** Math.floor(own / PATIENCE),
    BUDGET / 2 ** Math.floor(all / PATIENCE + spent / SHARE),
  );
}

/** Does some work that belongs to no entry, such as to see what a module makes: with steps of its own, so that what it finds does not depend on who asks first. */
export function onItsOwn<T>(state: InterpreterState, steps: number, work: () => T): T {
  const { budget } = state;
  state.budget = steps;
  try {
    return work();
  } finally {
    state.budget = budget;
  }
}

/** Does some work on a file or a function; after a stack overflow or an internal error, records it and returns the fallback. */
export function guarded<T>(state: InterpreterState, subject: string | FunctionRef, work: () => T, fallback: T): T {
  const file = typeof subject === 'string' ? subject : subject.file;
  state.spent += state.given - state.budget;
  state.budget = state.given = budgetFor(state, state.packageOf(file));
  state.ofClosures.clear();
  state.kept.values = NOTHING_KEPT;
  nextEntry(state.lists);
  try {
    return work();
  } catch (error) {
    if (error instanceof RangeError) state.tooDeep.add(file);
    else recordFailure(state, typeof subject === 'string' ? moduleRef(file) : subject, error);
    state.running.clear();
    state.caller = null;
    state.nested.clear();
    state.depth = 0;
    return fallback;
  }
}

/** An entry in this file has used up its steps, and met no publish. */
export function noteInVain({ inVain, packageOf }: InterpreterState, file: string): void {
  inVain.set(packageOf(file), (inVain.get(packageOf(file)) ?? 0) + 1);
}
