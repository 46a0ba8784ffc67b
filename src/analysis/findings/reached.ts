import {
  childrenOf,
  DOUBTS_ONLY,
  hasKind,
  kindsIn,
  kindsOfCall,
  type CallNode,
  type Node,
  type PublishEffect,
} from '../domain/effects.js';
import { spanKey } from '../symbols/keys.js';

/** Adds the functions that some nodes call, and the places on the way to publishes, however far. Entries share most of that: each body is looked at once. `withEffects` gets the callees that do more than make unresolved calls. */
export function markerOf(reached: Set<string>, withEffects = new Set<string>()): (nodes: readonly Node[]) => void {
  const seen = new Set<readonly Node[]>();
  const visit = (list: readonly Node[]): void => {
    if (list.length === 0 || seen.has(list)) return;
    seen.add(list);
    for (const node of list) {
      if (node.kind === 'call') reached.add(spanKey(node.callee.span));
      if (node.kind === 'call' && kindsOfCall(node.body) !== DOUBTS_ONLY) withEffects.add(spanKey(node.callee.span));
      if (leadsToPublish(node)) reached.add(spanKey(node.span));
      childrenOf(node).forEach(visit);
    }
  };
  return visit;
}

/** Whether the code of a function publishes at a place that is not among those. */
export function publishesUnreached(nodes: readonly Node[], reached: ReadonlySet<string>): boolean {
  return nodes.some((node) =>
    leadsToPublish(node)
      ? !reached.has(spanKey(node.span))
      : childrenOf(node).some((inner) => hasKind(kindsIn(inner), 'publish') && publishesUnreached(inner, reached)),
  );
}

function leadsToPublish(node: Node): node is CallNode | PublishEffect {
  return node.kind === 'publish' || (node.kind === 'call' && hasKind(kindsIn(node.body), 'publish'));
}
