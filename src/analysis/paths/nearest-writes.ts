// A flush writes all that has changed, so one or two stand for all the writes below a call. Following them all makes walks exponential.
import { oncePerObject } from '../../core/memo.js';
import { childrenOf, hasKind, kindsOfCall, type Node } from '../domain/effects.js';

/** Two, so that a write that a heuristic dismisses does not hide all others. */
const MOST_WRITES = 2;

/** A write, or a call or transaction that leads to one. */
interface Lead {
  readonly node: Node;
  /** Calls down to the write. Infinite for a change that is only staged. */
  readonly distance: number;
}

/** Whether a body does nothing but write on one shared connection, and ends the transactions that it begins. */
export const onlyWrites = oncePerObject((body: readonly Node[]): boolean => {
  const kinds = kindsOfCall(body);
  if (hasKind(kinds, 'publish') || hasKind(kinds, 'store') || hasKind(kinds, 'guard')) return false;
  return body.every((node) => {
    if (node.kind === 'write') return node.transaction.kind === 'connection';
    if (node.kind === 'staged') return node.write !== undefined;
    return (
      node.kind !== 'open' && node.kind !== 'commit' && node.kind !== 'rollback' && childrenOf(node).every(onlyWrites)
    );
  });
});

/** Returns the nodes of such a body that lead to its nearest writes, in their order. */
export function nearestWrites(body: readonly Node[]): readonly Node[] {
  const leads = leadsOf(body);
  const nearest = leads.toSorted((a, b) => a.distance - b.distance || 0).slice(0, MOST_WRITES);
  const [first] = nearest;
  // Further down, a second one only doubles the paths.
  return leads
    .filter((lead) => lead === first || (nearest.includes(lead) && lead.distance <= 1))
    .map(({ node }) => node);
}

const leadsOf = oncePerObject((body: readonly Node[]): readonly Lead[] =>
  body.flatMap((node): readonly Lead[] => {
    if (node.kind === 'write') return [{ node, distance: 0 }];
    if (node.kind === 'staged') return [{ node, distance: Infinity }];
    const inner = childrenOf(node).flatMap(leadsOf);
    if (inner.length === 0 || (node.kind !== 'call' && node.kind !== 'scope')) return inner;
    const distance = Math.min(...inner.map((lead) => lead.distance));
    return [{ node, distance: node.kind === 'scope' && node.flushes === true ? 0 : distance + 1 }];
  }),
);

const MAY_RETURN: Node = { kind: 'choice', arms: [[{ kind: 'exit', by: 'return' }], []] };

/** Returns a body that only makes the nearest writes of another one, or returns before them. */
export const withoutPublishes = oncePerObject((body: readonly Node[]): readonly Node[] => [
  MAY_RETURN,
  ...nearestWrites(body).map((node): Node => {
    if (node.kind === 'call') return { ...node, body: withoutPublishes(node.body) };
    return node.kind === 'scope' ? { ...node, body: [{ kind: 'inline', body: withoutPublishes(node.body) }] } : node;
  }),
]);
