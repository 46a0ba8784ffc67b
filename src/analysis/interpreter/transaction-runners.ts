import { isWithin, type Span } from '../../core/place.js';
import type { CallFact } from '../../ir/facts.js';
import { childrenOf, hasKind, kindsIn, NO_KINDS, type Node } from '../domain/effects.js';
import { spanOf } from '../symbols/keys.js';
import type { Frame } from './state.js';

/**
 * Filters the effects (`bodies`) of the possible callees of `transactions.run(async () => …)`. If some open a transaction, drops those that only run the callback:
 * they are test doubles, or are passed to the callback inside an open transaction.
 */
export function withoutStandIns(
  frame: Frame,
  { args }: CallFact,
  bodies: readonly (readonly Node[])[],
): readonly (readonly Node[])[] {
  const work = args.filter(({ kind }) => kind === 'function').map((arg) => spanOf(frame.file, arg));
  if (work.length === 0 || !bodies.some((body) => hasKind(kindsIn(body), 'transaction'))) return bodies;
  return bodies.filter((body) => hasKind(kindsIn(body), 'transaction') || !onlyDoes(body, work));
}

/** Whether all effects in the nodes come from the callbacks at the spans in `work`. */
function onlyDoes(nodes: readonly Node[], work: readonly Span[]): boolean {
  return nodes.every((node) => {
    if (
      kindsIn([node]) === NO_KINDS ||
      (node.kind === 'call' && work.some((given) => isWithin(node.callee.span, given)))
    )
      return true;
    const parts = childrenOf(node);
    return parts.length > 0 && parts.every((part) => onlyDoes(part, work));
  });
}
