import { oncePerObject } from '../../core/memo.js';
import { childrenOf, DOUBTS_ONLY, kindsIn, type DoubtEffect, type Node } from '../domain/effects.js';
import type { Around } from './around.js';
import { nearestWrites, onlyWrites } from './nearest-writes.js';

const RISK: Node = { kind: 'risk' };

/** Gives the body of a call, or where nothing is in it but doubts, just these: walks meet such bodies over and over. */
export function condenser(isInDoubt: Around['isInDoubt']): Around['condensed'] {
  return oncePerObject((body: readonly Node[]) => {
    if (kindsIn(body) === DOUBTS_ONLY) return mayNotReturn(body) ? body : shortOf(body, isInDoubt);
    const writes = onlyWrites(body) && !mayNotReturn(body) ? nearestWrites(body) : [];
    if (writes.length === 0) return body;
    const doubts = shortOf(body, isInDoubt).filter((node) => node.kind === 'doubt' && node.may === 'publish');
    return [RISK, ...writes, ...doubts];
  });
}

const publishing = new WeakMap<readonly Node[], boolean>();

/** Whether some path publishes or stores, or makes a call that may publish. */
export function mayPublish(nodes: readonly Node[], isInDoubt: Around['isInDoubt']): boolean {
  return publishing.getOrInsertComputed(nodes, () =>
    nodes.some((node) =>
      node.kind === 'doubt'
        ? node.may === 'publish' && isInDoubt(node)
        : node.kind === 'publish' ||
          node.kind === 'store' ||
          childrenOf(node).some((inner) => mayPublish(inner, isInDoubt)),
    ),
  );
}

/** Calls that may publish, and of the others, which may write, the last one: one is enough to ask about. */
function shortOf(body: readonly Node[], isInDoubt: Around['isInDoubt']): readonly Node[] {
  const kept = new Set<DoubtEffect>();
  let write: DoubtEffect | null = null;
  // Bodies of calls are shared by all callers.
  const seen = new Set<readonly Node[]>();
  const visit = (nodes: readonly Node[]): void => {
    if (seen.has(nodes)) return;
    seen.add(nodes);
    for (const node of nodes) {
      childrenOf(node).forEach(visit);
      if (node.kind !== 'doubt' || !isInDoubt(node)) continue;
      if (node.may === 'publish') kept.add(node);
      else write = node;
    }
  };
  visit(body);
  return [RISK, ...kept, ...(write === null ? [] : [write])];
}

/** Whether some part of the body throws, whichever way the code goes there. */
const mayNotReturn = oncePerObject((nodes: readonly Node[]): boolean =>
  nodes.some(
    (node) =>
      (node.kind === 'exit' && node.by === 'throw') ||
      ((node.kind === 'call' || node.kind === 'inline' || node.kind === 'unawaited') && mayNotReturn(node.body)),
  ),
);
