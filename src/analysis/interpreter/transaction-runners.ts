import { isWithin, type Span } from '../../core/place.js';
import type { CallFact } from '../../ir/facts.js';
import { childrenOf, hasKind, kindsIn, NO_KINDS, type Node } from '../domain/effects.js';
import { spanOf } from '../symbols/keys.js';
import type { Frame } from './state.js';

/**
 * Filters the effects (`bodies`) of the possible callees of `transactions.run(async () => …)`. If some open a transaction, drops those that only run the callback:
 * they are test doubles, or are passed to the callback inside an open transaction.
 */
export function withoutPassThroughs(
  frame: Frame,
  { args }: CallFact,
  bodies: readonly (readonly Node[])[],
): readonly (readonly Node[])[] {
  const callbacks = args.filter(({ kind }) => kind === 'function').map((arg) => spanOf(frame.file, arg));
  if (callbacks.length === 0 || !bodies.some((body) => hasKind(kindsIn(body), 'transaction'))) return bodies;
  return bodies.filter((body) => hasKind(kindsIn(body), 'transaction') || !onlyRunsCallbacks(body, callbacks));
}

/** Whether all effects in the nodes come from the callbacks at the spans in `callbacks`. */
function onlyRunsCallbacks(nodes: readonly Node[], callbacks: readonly Span[]): boolean {
  return nodes.every((node) => {
    if (
      kindsIn([node]) === NO_KINDS ||
      (node.kind === 'call' && callbacks.some((given) => isWithin(node.callee.span, given)))
    )
      return true;
    const parts = childrenOf(node);
    return parts.length > 0 && parts.every((part) => onlyRunsCallbacks(part, callbacks));
  });
}
