import type { Span } from '../../core/place.js';
import type { CallNode } from '../domain/effects.js';
import type { Pair } from '../domain/occurrences.js';
import { BACKFILLING_LOOKUP } from '../heuristics/bookkeeping.js';
import { commonStackDepth } from '../paths/stack-depth.js';
import { isOneOfTasks, mayGoWithout, mayReturnBefore } from './one-of-several.js';
import { isIncidental, isOfUnitOfWork } from './units-of-work.js';

/** Where the handlers of a publish are: the innermost that also writes; where that loses nothing, or doesn't always write, the innermost of those that do, too. */
export function depthsOf(pairs: readonly Pair[]): { readonly depths: readonly number[]; readonly isSettled: boolean } {
  if (pairs.length === 0) return { depths: [], isSettled: false };
  const met = pairs.map((pair) => ({ pair, depth: meetingDepth(pair) }));
  const innermost = Math.max(...met.map(({ depth }) => depth));
  if (pairs.every(isOfUnitOfWork)) return unitOfWorkDepths(pairs, innermost);
  const deepest = (loses: (pair: Pair, depth: number) => boolean, order: Pair['order'] = 'committed'): number =>
    met.reduce(
      (most, { pair, depth }) => (depth > most && pair.order === order && loses(pair, depth) ? depth : most),
      -1,
    );
  const isMet = (pair: Pair, depth: number): boolean => !(depth === innermost && isPassedBy(pair, innermost));
  const isReported = deepest(() => true) === innermost;
  // What a lookup of the caller writes now and then adds nothing to a loss that is reported below it.
  const losing = deepest(
    (pair, depth) => isMet(pair, depth) && !(isReported && depth < innermost && isOfLookup(pair, depth)),
  );
  // Where all is in one transaction, nothing is lost, but told too early.
  const early = losing < 0 ? deepest(isMet, 'pending') : -1;
  const isSure = met.some(({ pair, depth }) => depth === innermost && !isPerhapsWritten(pair, innermost));
  const certain = isSure ? -1 : deepest((pair, depth) => !isPerhapsWritten(pair, depth));
  return {
    depths: [...new Set([innermost, losing, early, certain])].filter((depth) => depth >= 0),
    isSettled: isSure && losing === innermost,
  };
}

/** How many calls may lie between a caller and its own write, or the helper's publish. */
const [OWN_WRITE, NEAR_PUBLISH] = [1, 3];

/** How many calls that write nothing may lie between a caller and the helper. */
const WRAPPERS = 3;

/** Whether a caller of a helper that writes and publishes has committed a write of its own before that call. */
export function isCallersWrite(pair: Pair, innermost: number): boolean {
  const depth = meetingDepth(pair);
  return (
    depth < innermost &&
    innermost - 1 - depth <= WRAPPERS &&
    pair.order === 'committed' &&
    pair.publish.effect.transport === 'broker' &&
    !isOfUnitOfWork(pair) &&
    pair.write.stack.length - depth <= OWN_WRITE &&
    pair.publish.stack.length - (innermost - 1) <= NEAR_PUBLISH &&
    !isPerhapsWritten(pair, depth) &&
    !isDispatched(pair, depth, innermost)
  );
}

/** Whether a function between the caller and the helper picks the helper among other tasks: the caller writes the same for each of them. */
function isDispatched({ publish: { stack } }: Pair, depth: number, innermost: number): boolean {
  const way = stack.slice(depth, innermost);
  return way.slice(1).some(({ span }, at) => isOneOfTasks((way[at] as CallNode).body, span));
}

/** The innermost function that writes, and, unless that write is its own, the innermost whose write is. */
function unitOfWorkDepths(pairs: readonly Pair[], innermost: number): ReturnType<typeof depthsOf> {
  const isOwn = (pair: Pair, depth: number): boolean => !isIncidental(pair, depth) && !isPassedBy(pair, depth);
  const own = pairs.reduce((deepest, pair) => {
    const depth = meetingDepth(pair);
    return depth > deepest && isOwn(pair, depth) ? depth : deepest;
  }, -1);
  // What holds for one caller's transaction says nothing of other callers.
  const isSettled = pairs.some(
    (pair) =>
      pair.order === 'committed' &&
      pair.write.effect.isStaged !== true &&
      meetingDepth(pair) === innermost &&
      isOwn(pair, innermost),
  );
  return { depths: [...new Set([innermost, own])].filter((depth) => depth >= 0), isSettled };
}

/** Pairs whose handler lies so deep. */
interface AtDepth {
  readonly depth: number;
  readonly pairs: readonly Pair[];
}

/** The pairs of a publish, by the depth of their handler. Where a closure writes behind the publish what its function has only begun with, `later(async () => …)`, that is no finding of its own. */
export function atDepths(
  pairs: readonly Pair[],
  depths: readonly number[],
  handlerOf: (depth: number) => Span,
): readonly AtDepth[] {
  const all = depths.map((depth): AtDepth => ({ depth, pairs: pairs.filter((pair) => meetingDepth(pair) === depth) }));
  const isPartOf = (inner: AtDepth, outer: AtDepth): boolean =>
    inner.depth > outer.depth &&
    handlerOf(inner.depth) === handlerOf(outer.depth) &&
    inner.pairs.every(({ order }) => order === 'after');
  return all
    .filter((each) => !all.some((other) => isPartOf(each, other)))
    .map((outer) => ({
      ...outer,
      pairs: [...outer.pairs, ...all.filter((inner) => isPartOf(inner, outer)).flatMap((inner) => inner.pairs)],
    }));
}

/** Whether the function in which the ways part may publish without having written. */
function isPassedBy({ write, publish }: Pair, depth: number): boolean {
  const around = publish.stack[depth - 1];
  return (
    around !== undefined &&
    mayGoWithout(
      around.body,
      publish.stack[depth]?.span ?? publish.effect.span,
      write.stack[depth]?.span ?? write.effect.span,
    )
  );
}

/** Whether the write is made on the side by what is asked for something: `getAccount` fills in what an old row lacks. */
function isOfLookup(pair: Pair, depth: number): boolean {
  return (
    pair.write.stack.slice(depth).some(({ callee }) => BACKFILLING_LOOKUP.test(callee.name)) &&
    isPerhapsWritten(pair, depth)
  );
}

/** Whether what that function calls may come back without having written. */
function isPerhapsWritten({ write }: Pair, depth: number): boolean {
  return write.stack.some(
    (call, index) => index >= depth && mayReturnBefore(call.body, write.stack.slice(index + 1), write.effect.span),
  );
}

/** How many calls the way to the write and the way to the publish have in common, as far as these are the handler's own. */
export function meetingDepth(pair: Pair): number {
  let depth = commonStackDepth(pair);
  for (;;) {
    const outer = ownDepth(pair.publish.stack, depth);
    if (outer === depth) return depth;
    depth = outer;
  }
}

/**
 * Where a helper runs a closure that publishes, `inTransaction(async (manager) => …)`, the handler is the function that
 * contains the closure. A completion callback may be called through further wrappers, such as a lock's release.
 */
function ownDepth(stack: readonly CallNode[], depth: number): number {
  const end = stack[depth - 1]?.hasCallback === true ? stack.length : depth + 1;
  const own = stack.slice(0, depth);
  for (const call of stack.slice(depth, end)) {
    const owner = call.home === call.callee ? -1 : own.findLastIndex(({ caller }) => caller === call.home);
    if (owner >= 0) return owner;
  }
  return depth;
}
