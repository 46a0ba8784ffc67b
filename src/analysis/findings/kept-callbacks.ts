import { isWithin } from '../../core/place.js';
import type { CallNode, PublishEffect } from '../domain/effects.js';
import type { Occurrence, Pair } from '../domain/occurrences.js';
import { commonStackDepth } from '../paths/stack-depth.js';

/** A publish as a function meets it, and the writes that it comes with there. */
export interface Met {
  readonly publish: Occurrence<PublishEffect>;
  readonly pairs: readonly Pair[];
}

/**
 * Where a helper keeps a callback and runs it later, `work.whenSaved(() => bus.publish(…))`, that belongs to the function in which it is written:
 * it comes behind the writes of that function, not behind those of others that use the helper.
 */
export function whereWritten(publish: Occurrence<PublishEffect>, pairs: readonly Pair[]): readonly Met[] {
  const byHome = new Map<CallNode, { publish: Occurrence<PublishEffect>; pairs: Pair[] }>();
  const innermost = Math.max(...pairs.map(commonStackDepth));
  for (const pair of pairs) {
    const found = pair.order === 'after' || commonStackDepth(pair) < innermost ? null : homeOfCallback(pair);
    if (found === null) continue;
    const known = byHome.get(found.home) ?? { publish: { ...publish, stack: found.stack }, pairs: [] };
    known.pairs.push({ ...pair, publish: known.publish });
    byHome.set(found.home, known);
  }
  return byHome.size === 0 ? [{ publish, pairs }] : [...byHome.values()];
}

/** The call that has made the callback which publishes, where that call is over, and the way to the publish from there. */
function homeOfCallback(pair: Pair): { readonly home: CallNode; readonly stack: readonly CallNode[] } | null {
  const { write, publish } = pair;
  const common = commonStackDepth(pair);
  if (isRunByOwner(pair, common)) return null;
  for (let at = publish.stack.length - 1; at >= common; at -= 1) {
    const { callee, home: writer } = publish.stack[at] as CallNode;
    if (publish.stack.slice(0, at + 1).some(({ caller }) => caller === writer)) continue; // that function is not over
    const home = write.stack.findLastIndex(
      (call, index) => index >= common && call.callee !== callee && isWithin(callee.span, call.callee.span),
    );
    if (home >= 0)
      return {
        home: write.stack[home] as CallNode,
        stack: [...write.stack.slice(0, home + 1), ...publish.stack.slice(at + 1)],
      };
  }
  return null;
}

/** Whether one function calls the writer and then runs the callbacks left on its transaction: it is the handler, not a shared helper. */
function isRunByOwner({ write, publish }: Pair, common: number): boolean {
  const writer = write.stack[common];
  const isGivenWork = writer !== undefined && writer.home !== writer.callee && writer.home !== writer.caller;
  return publish.stack[common]?.isOnHandle === true && !isGivenWork;
}
