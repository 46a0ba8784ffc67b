// A large function that both writes and publishes has findings of its own. Callers far above it would only repeat them, and following
// it in full from each makes the walks of a large service endless.
import { oncePerObject } from '../../core/memo.js';
import { childrenOf, hasKind, kindsIn, kindsOfCall, type Node } from '../domain/effects.js';
import { NO_TRANSACTION } from '../domain/values.js';
import type { BodyToFollow } from './lookups.js';
import { withoutPublishes } from './nearest-writes.js';
import { commonStackDepth } from './stack-depth.js';

/** A body is large with this many nodes, those of its callees included. */
const LARGE = 1_000;

/** A caller this many calls above is far. */
const FAR = 4;

/** Follows such a function in full once inside a transaction and once outside, and wherever a caller near it has written. Elsewhere, only its nearest writes count. */
export function followingHandlersOnce(): BodyToFollow {
  const seen = { inside: new Set<readonly Node[]>(), outside: new Set<readonly Node[]>() };
  return ({ body }, { writes, open }, { stack }) => {
    if (stack.length < FAR || !isLargeHandler(body)) return body;
    const known = open.size > 0 ? seen.inside : seen.outside;
    const isFirst = !known.has(body);
    known.add(body);
    const isNearWrite = writes.keys.some(
      (write) => stack.length - commonStackDepth({ write, publish: { stack } }) < FAR - 1,
    );
    return isFirst || isNearWrite ? body : onlyItsWrites(body);
  };
}

const isLargeHandler = oncePerObject((body: readonly Node[]): boolean => {
  const kinds = kindsOfCall(body);
  const isLegacy = !hasKind(kinds, 'store') && !hasKind(kinds, 'event');
  return isLegacy && hasKind(kinds, 'write') && hasKind(kinds, 'publish') && sizeOf(body) >= LARGE;
});

const sizeOf = oncePerObject((nodes: readonly Node[]): number =>
  nodes.reduce((size, node) => childrenOf(node).reduce((sum, inner) => sum + sizeOf(inner), size + 1), 0),
);

/** Its commits are left out too, so the writes of a function that opens transactions count as committed. */
const onlyItsWrites = oncePerObject((body: readonly Node[]): readonly Node[] =>
  hasKind(kindsIn(body), 'transaction') ? committed(withoutPublishes(body)) : withoutPublishes(body),
);

function committed(nodes: readonly Node[]): readonly Node[] {
  return nodes.map((node): Node => {
    if (node.kind === 'write')
      return node.transaction.kind === 'runner' ? { ...node, transaction: NO_TRANSACTION } : node;
    return node.kind === 'call' || node.kind === 'scope' || node.kind === 'inline'
      ? { ...node, body: committed(node.body) }
      : node;
  });
}
