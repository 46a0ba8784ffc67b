import { childrenOf, type Node } from '../domain/effects.js';
import type { Deliver } from './around.js';

/** Tells of the body of a subscriber whether anything goes out from there: what it only writes is its own, whoever told it. */
export type PassesOn = (body: readonly Node[]) => boolean;

/** Follows the events of in-process buses on to their subscribers, round in circles perhaps: each body is looked at once. */
export function passingOn(deliver: Deliver): PassesOn {
  const known = new Map<readonly Node[], boolean>();
  return (body) => {
    const answer = known.get(body);
    if (answer !== undefined) return answer;
    const seen = new Set<readonly Node[]>();
    const left = [body];
    for (let nodes = left.pop(); nodes !== undefined; nodes = left.pop()) {
      if (seen.has(nodes) || known.get(nodes) === false) continue;
      if (known.get(nodes) === true || nodes.some(goesOut)) {
        known.set(body, true);
        return true;
      }
      seen.add(nodes);
      left.push(
        ...nodes.flatMap(childrenOf),
        ...nodes.flatMap((node) => (node.kind === 'publish' ? deliver(node).map((call) => call.body) : [])),
      );
    }
    // Nothing was found behind any of them.
    for (const nodes of seen) known.set(nodes, false);
    return false;
  };
}

/** Whether a node brings something out of the process, or into an outbox, or may do. */
function goesOut(node: Node): boolean {
  switch (node.kind) {
    case 'publish':
      return node.transport !== 'in-process';
    case 'write':
      return node.event !== undefined;
    case 'doubt':
      return node.may === 'publish';
    case 'store':
    case 'guard':
      return true;
    default:
      return false;
  }
}
