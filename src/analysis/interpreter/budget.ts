// Limits the interpreter's steps for each entry (a function run with no caller). The limit shrinks as a service uses up steps.
import type { FunctionRef } from '../../core/finding.js';
import { nextEntry } from '../domain/lists.js';
import { Names, type Scope } from '../domain/values.js';
import { moduleRef } from '../symbols/keys.js';
import type { AsyncContextState } from './async-context.js';
import { recordFailure } from './internal-errors.js';
import type { InterpreterState, Summary } from './state.js';

/** Steps that one entry may take at first. `budgetOf` lowers this for later entries of the service. */
export const BUDGET = 40_000;
const LEAST_BUDGET = 250;
/** The size of a service alone never takes the budget below this. */
const FAIR_BUDGET = 2_000;
/** The budget halves each time this many entries of a service exhaust it without reaching a publish. */
const FAILURES_PER_HALVING = 2;
/** The budget also halves each time a service has spent this many steps, so that the largest services take minutes, not hours. */
const STEPS_PER_HALVING = 200_000;

const EMPTY_ASYNC_CONTEXT: AsyncContextState['values'] = new Map();

/** The steps that the entries of one service have used. An account limits only later entries of the same service. */
export interface Account {
  spent: number;
  /** Entries that exhausted their budget without reaching a publish. */
  exhausted: number;
  /** How often each calling context was cut short. */
  readonly cutCounts: Map<string, number>;
  /** Incomplete summaries of the contexts that are not tried again. */
  readonly givenUp: Map<string, Summary>;
}

export function emptyAccount(): Account {
  return { spent: 0, exhausted: 0, cutCounts: new Map(), givenUp: new Map() };
}

function budgetOf({ exhausted, spent }: Account): number {
  return Math.max(
    LEAST_BUDGET,
    FAIR_BUDGET / 2 ** Math.floor(exhausted / FAILURES_PER_HALVING),
    BUDGET / 2 ** Math.floor(exhausted / FAILURES_PER_HALVING + spent / STEPS_PER_HALVING),
  );
}

/** After this many steps, a service is too large to run its closures again for each entry. */
const LARGE_SERVICE = 50_000;

/**
 * Whether the summaries of a closure in this scope are kept for later entries. In a large service they are, if an earlier entry has made
 * the scope, as a factory's is. A small one can afford to see what the closure's lists and objects have gained since.
 */
export function outlivesEntry({ account, firstScope }: InterpreterState, { names }: Scope): boolean {
  return account.spent > LARGE_SERVICE && names.id < firstScope;
}

/** Runs work that belongs to no entry, such as evaluating a module, on its own budget, so the result does not depend on the order of entries. */
export function withOwnBudget<T>(state: InterpreterState, steps: number, work: () => T): T {
  const { budget } = state;
  state.budget = steps;
  try {
    return work();
  } finally {
    state.budget = budget;
  }
}

/** Runs `work` as a new entry with a fresh budget. On a stack overflow or internal error, records it and returns `fallback`. */
export function guarded<T>(state: InterpreterState, subject: string | FunctionRef, work: () => T, fallback: T): T {
  const file = typeof subject === 'string' ? subject : subject.file;
  state.account.spent += state.initialBudget - state.budget; // the previous entry's initial budget, less its remainder
  state.account = state.accounts.getOrInsertComputed(state.serviceOf(file), emptyAccount);
  state.budget = state.initialBudget = budgetOf(state.account);
  state.closureSummaries.clear();
  state.firstScope = new Names().id;
  state.asyncContext.values = EMPTY_ASYNC_CONTEXT;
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
