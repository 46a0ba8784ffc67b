import { oncePerObject } from '../../core/memo.js';
import { isSameSpan, type Span } from '../../core/place.js';
import { childrenOf, type CallNode, type Node } from '../domain/effects.js';
import type { Pair } from '../domain/occurrences.js';
import { MODULE } from '../symbols/keys.js';
import { commonStackDepth } from './stack-depth.js';

/** Whether the write is done by another task than the publish: they have nothing to do with each other. */
export function isOtherTask(pair: Pair): boolean {
  const { write, publish } = pair;
  const common = commonStackDepth(pair);
  return (
    isBegunAside(pair) ||
    isBegunApart(pair, common) ||
    lastEndless(publish.stack) >= common ||
    lastEndless(write.stack) >= common ||
    isSameWork(pair, common)
  );
}

/**
 * What the start of a process begins and does not wait for runs side by side with
 * the rest of it: `migrate(); await poll();` in `main()`.
 */
function isBegunAside({ write, publish, order }: Pair): boolean {
  const [start, task] = write.stack;
  if (order !== 'started' || start?.caller.name !== MODULE) return false;
  return start !== publish.stack[0] || (task !== undefined && task !== publish.stack[1]);
}

/** Two functions of a module that are given nothing, and that nobody waits for: `dimAll(); tellOfBroken();`. Closures and methods have something in common. */
function isBegunApart({ write, publish, order }: Pair, common: number): boolean {
  return (
    order === 'started' &&
    [write.stack[common], publish.stack[common]].every(
      (call) =>
        call?.detached === true &&
        call.args.length === 0 &&
        call.callee.className === null &&
        isSameSpan(call.home.span, call.callee.span),
    )
  );
}

/** A call that never comes back: `repeat(sendReminders); repeat(removeDrafts);`. */
const isEndless = oncePerObject(({ body }: CallNode) =>
  body.some((node) => node.kind === 'loop' && node.isEndless === true),
);
const lastEndless = oncePerObject((stack: readonly CallNode[]) => stack.findLastIndex(isEndless));

/** Two calls of one function that do the same, on other things: `await settle(first); await settle(rest);`. What belongs together, each of them does. */
function isSameWork({ write, publish }: Pair, common: number): boolean {
  const [one, other] = [publish.stack[common], write.stack[common]];
  if (one === undefined || other === undefined || one.callee !== other.callee) return false;
  return getsTo(other.body, publish, common + 1) && getsTo(one.body, write, common + 1);
}

/** Whether a function goes the way to an effect, from this depth on. */
function getsTo(body: readonly Node[], way: Pair['write' | 'publish'], depth: number): boolean {
  const call = way.stack[depth];
  const { span } = call ?? way.effect;
  return (placesIn(body).get(span.start) ?? []).some((node) => {
    if (!isSameSpan(node.span, span)) return false;
    return node.kind === 'call'
      ? call !== undefined && isSameSpan(node.callee.span, call.callee.span) && getsTo(node.body, way, depth + 1)
      : call === undefined;
  });
}

/** The calls and effects of a function itself, by where they start. */
const placesIn = oncePerObject((body: readonly Node[]) => {
  const own = (node: Node): readonly Node[] =>
    node.kind === 'call' ? [node] : [node, ...childrenOf(node).flat().flatMap(own)];
  return Map.groupBy(
    body
      .flatMap(own)
      .filter((node): node is Node & { readonly span: Span } => 'span' in node && node.span !== undefined),
    ({ span }) => span.start,
  );
});
