/**
 * Limits the work that checking one handler may take. A scope of one write that has spent its budget gets the plain plan, which
 * leaves large helpers to the runtime. Past any other limit, the rewrite is refused as 'span-too-large'.
 *
 * No cache that handlers share changes a count, so a handler gets the same result whichever was planned before it.
 */
import { oncePerObject } from '../../../../core/memo.js';
import { Refusal } from '../../../../editing/refusal.js';
import type { HandlerFindings } from '../../../engine/codemod.js';
import { refuse } from '../../../engine/refusal.js';
import { describe, type TraceFrame, type TraceStep } from './steps.js';

/** Publishes of one handler. Each is compared with each of its writes before any region is traced. */
const MAX_PUBLISHES = 200;
/** Calls, `await`s and `throw`s, each counted once per call path. */
const MAX_ACTIONS = 50_000;
/** Steps in a region that keeps a write uncommitted. */
const MAX_HELD_STEPS = 3_000;
/** Pairs of steps (queries, publishes, calls) checked for whether one can follow the other. */
const MAX_COMPARISONS = 500_000;
const BUDGET = { steps: 1_000, actions: 6_000 };
/** In a plain trace, a helper with more actions counts as one unknown call. */
export const MAX_HELPER_ACTIONS = 40;

/** What all full traces of one handler's scopes of one write may take together. */
export class Budget {
  isSpent = false;
  private steps = 0;
  private actions = 0;

  /** Throws once the budget is spent. */
  spend(frame: TraceFrame, { steps = 0, actions = 0 }): void {
    const isOver = (this.steps += steps) > BUDGET.steps || (this.actions += actions) > BUDGET.actions;
    if (isOver && !this.isSpent) refuseRegion(rootOf(frame), 'runs too many statements');
  }
}

/** All frames of a trace share one. */
const counterOf = oncePerObject(({ parent }: TraceFrame): { comparisons: number } =>
  parent === null ? { comparisons: 0 } : counterOf(parent),
);

export function checkPublishCount(findings: HandlerFindings): void {
  if (findings.length <= MAX_PUBLISHES) return;
  const [{ handler }] = findings;
  refuse(
    'span-too-large',
    `'${handler.name}' (${handler.file}:${handler.line}) has ${findings.length} publishes, and a rewrite checks at most ${MAX_PUBLISHES}. Split it into smaller handlers.`,
  );
}

export function checkActionCount(count: number, frame: TraceFrame): void {
  if (count > MAX_ACTIONS) refuseRegion(rootOf(frame), 'runs too many statements');
}

export function checkHeldSteps(steps: readonly TraceStep[]): void {
  const beyond = steps[MAX_HELD_STEPS];
  if (beyond !== undefined) refuseRegion(rootOf(beyond.frame), 'runs too many statements');
}

export function isTooLarge(error: unknown): error is Refusal {
  return error instanceof Refusal && error.reason.code === 'span-too-large';
}

/** Counts comparisons of two steps against the trace that `frame` belongs to, and refuses past the limit. */
export function countComparisons(frame: TraceFrame, count: number): void {
  if ((counterOf(frame).comparisons += count) > MAX_COMPARISONS)
    refuseRegion(rootOf(frame), 'has too many branches with queries and calls');
}

/** A cached value, with the comparisons that it took. */
export interface Compared<Value> {
  readonly value: Value;
  readonly comparisons: number;
}

/** Like `getOrInsertComputed`, for work that compares steps. Each reuse counts them again, so that the cache decides no refusal. */
export function getOrCompare<Key, Value>(
  table: Map<Key, Compared<Value>>,
  key: Key,
  frame: TraceFrame,
  compare: () => Value,
): Value {
  const known = table.get(key);
  if (known !== undefined) {
    if (known.comparisons > 0) countComparisons(frame, known.comparisons);
    return known.value;
  }
  const counter = counterOf(frame);
  const before = counter.comparisons;
  const value = compare();
  table.set(key, { value, comparisons: counter.comparisons - before });
  return value;
}

/** Restarts the count when a cached trace is reused, so that each plan gets the whole limit. */
export function resetComparisons(frame: TraceFrame): void {
  counterOf(frame).comparisons = 0;
}

function rootOf(frame: TraceFrame): TraceFrame {
  let root = frame;
  while (root.parent !== null) root = root.parent;
  return root;
}

function refuseRegion({ statements, fn }: TraceFrame, fault: string): never {
  refuse(
    'span-too-large',
    `The work that starts at ${describe(statements?.[0] ?? fn)} ${fault} to check it. Split it into smaller handlers, or move each write next to its publish.`,
  );
}
