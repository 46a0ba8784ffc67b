/** Models Prisma's `$transaction([…])`. Its writes are lazy: they run in the batch, not where the code creates them. */
import { isWithin, type Span } from '../../../core/place.js';
import type { Step } from '../../../ir/facts.js';
import { visitSteps } from '../../../ir/visit.js';
import { childrenOf, hasKind, kindsIn, type Node } from '../../domain/effects.js';
import { allAlternatives, type Value } from '../../domain/values.js';
import type { Frame } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';

/** Records the list in `$transaction([…])`. Returns its body: the arguments' effects, to which earlier writes are added later. */
export function noteBatch(frame: Frame, list: Value, argumentEffects: readonly Node[]): readonly Node[] {
  const items = allAlternatives(allAlternatives([list]).flatMap((each) => (each.kind === 'array' ? each.items : [])));
  const body = [...argumentEffects];
  frame.batches.push({ writes: new Set(items.flatMap((item) => (item.kind === 'written' ? [item.write] : []))), body });
  return body;
}

/** After a function is evaluated, moves writes such as `list.push(prisma.order.create(…))` into their batch transaction. */
export function moveIntoBatches(frame: Frame, steps: readonly Step[]): void {
  const awaited: Span[] = [];
  visitSteps(steps, (e) => {
    if (e.kind === 'await') awaited.push(spanOf(frame.file, e));
  });
  for (const { writes, body } of frame.batches) {
    const hasOnlyBatchWrites = (node: Node): boolean =>
      node.kind === 'write'
        ? writes.has(node)
        : childrenOf(node).every((nodes) => !hasKind(kindsIn(nodes), 'write') || nodes.every(hasOnlyBatchWrites));
    const belongsInBatch = (node: Node): boolean => {
      if (node.kind !== 'call') return writes.has(node);
      // The same helper may also be called outside the batch: skip a call whose result is awaited, returned or dropped.
      if (node.result !== undefined || awaited.some((span) => isWithin(node.span, span))) return false;
      const kinds = kindsIn([node]);
      return (
        hasKind(kinds, 'write') &&
        !hasKind(kinds, 'publish') &&
        !hasKind(kinds, 'transaction') &&
        hasOnlyBatchWrites(node)
      );
    };
    const taken: Node[] = [];
    frame.nodes = takeOut(frame.nodes, belongsInBatch, taken);
    body.unshift(...taken);
  }
}

/** Returns a copy of the tree with matching nodes moved to `taken`. It copies because calls of a closure share nodes. */
function takeOut(nodes: readonly Node[], isTaken: (node: Node) => boolean, taken: Node[]): Node[] {
  const rest = (inner: readonly Node[]): Node[] => takeOut(inner, isTaken, taken);
  return nodes.flatMap((node): Node[] => {
    switch (node.kind) {
      case 'loop':
      case 'inline':
      case 'unawaited':
        return [{ ...node, body: rest(node.body) }];
      case 'choice':
        return [{ ...node, arms: node.arms.map(rest) }];
      case 'try':
        return [
          {
            ...node,
            block: rest(node.block),
            handler: node.handler && rest(node.handler),
            finalizer: rest(node.finalizer),
          },
        ];
      default:
        if (!isTaken(node)) return [node];
        taken.push(node);
        return [];
    }
  });
}
