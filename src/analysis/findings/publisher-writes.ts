// Tells the writes that belong to a publisher from those that its event announces.
import type { DisabledHeuristics } from '../../core/heuristic.js';
import { isSameSpan, isWithin, type Span } from '../../core/place.js';
import type { CallNode } from '../domain/effects.js';
import type { Pair } from '../domain/occurrences.js';
import { AUDIT_TABLE, ACTIVITY_TABLE, HISTORY_TABLE, PUBLISHER_NAME } from '../heuristics/bookkeeping.js';
import { changesRow } from '../models/bus/relays.js';
import type { ScopeCalls } from '../models/libraries/scope-calls.js';
import { commonStackDepth } from '../paths/stack-depth.js';
import { meetingDepth } from './depths.js';
import { isOfUnitOfWork } from './units-of-work.js';

/** How many calls may lie between a handler and the publisher, or its own write. */
const NEAR = 3;

export interface SplitPairs {
  readonly announced: readonly Pair[];
  /** The rows in which the publisher notes its event. Empty unless a caller has a write that takes their place. */
  readonly logged: readonly Pair[];
}

/** Divides the pairs of one publish. What an earlier stored call has written is in neither list. */
export function splitPairs(all: readonly Pair[], calls: ScopeCalls, disabled: DisabledHeuristics): SplitPairs {
  const pairs =
    calls.captured.size === 0
      ? all
      : all.filter((pair) => !hasStoredCall(pair.write.stack.slice(meetingDepth(pair)), calls));
  const unsplit = { announced: pairs.length > 0 ? pairs : all, logged: [] };
  if (disabled.has(AUDIT_TABLE.id) || !pairs.some(isLogRow)) return unsplit;
  const innermost = pairs.reduce((deepest, pair) => Math.max(deepest, meetingDepth(pair)), 0);
  const logged = pairs.filter((pair) => meetingDepth(pair) === innermost);
  const publisher = logged[0]?.publish.stack[innermost - 1]?.home;
  if (publisher === undefined || !logged.every(isLogRow) || hasScope(publisher.span, calls)) return unsplit;
  const announced = pairs.filter(
    ({ write }) => !logged.some((each) => isSameSpan(each.write.effect.span, write.effect.span)),
  );
  const isNear = (pair: Pair): boolean =>
    pair.order !== 'after' && Math.max(innermost, pair.write.stack.length) - meetingDepth(pair) <= NEAR;
  return announced.some(isNear) ? { announced, logged } : unsplit;
}

function isLogRow(pair: Pair): boolean {
  const { write, publish, order } = pair;
  const table = write.effect.target ?? '';
  const isHistory = HISTORY_TABLE.test(table) || AUDIT_TABLE.test(table);
  if (!isHistory && !ACTIVITY_TABLE.test(table)) return false;
  if (order !== 'committed' || publish.effect.transport === 'in-process' || isOfUnitOfWork(pair)) return false;
  if (changesRow(write.effect) && write.effect.operation !== 'save') return false;
  return isHistory || PUBLISHER_NAME.test(publish.stack[meetingDepth(pair) - 1]?.home.name ?? '');
}

/** A publisher that has been rewritten stays a handler. A decorator ends where its method does. */
export function hasScope(fn: Span, { scopes }: ScopeCalls): boolean {
  return [...scopes.values()].some(({ span }) => isWithin(span, fn) || (span.file === fn.file && span.end === fn.end));
}

export function hasStoredCall(stack: readonly CallNode[], { captured }: ScopeCalls): boolean {
  return [...captured.values()].some((capture) =>
    stack.some(({ span }) => span.file === capture.file && (span.start === capture.start || isWithin(span, capture))),
  );
}

/** True if the handler at a depth makes writes for a publish that commit apart. Those of a stored call follow its row. */
export function writesApart(pairs: readonly Pair[], depth: number, calls: ScopeCalls): boolean {
  return pairs.some(({ write: { committedBefore: write }, publish, order }) => {
    if ((publish.splitDepth ?? -1) < depth) return false;
    if (!hasStoredCall(publish.stack.slice(depth), calls)) return true;
    return order !== 'after' && write !== undefined && commonStackDepth({ write, publish }) >= depth;
  });
}
