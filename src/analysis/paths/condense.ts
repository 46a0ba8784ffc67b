import { childrenOf, DOUBTS_ONLY, kindsIn, type DoubtEffect, type Node } from '../effects/effects.js';

const RISK: Node = { kind: 'risk' };
const throwing = new WeakMap<readonly Node[], boolean>();
const known = new WeakMap<readonly Node[], readonly Node[]>();

/** The body of a call, or where nothing is in it but doubts, just these: walks meet such bodies over and over. */
export function condensed(body: readonly Node[]): readonly Node[] {
  let short = known.get(body);
  if (short === undefined) known.set(body, (short = kindsIn(body) === DOUBTS_ONLY && !mayNotReturn(body) ? shortOf(body) : body));
  return short;
}

/** Calls that may publish or that run what is left out, and of the others, which may write, the last one: one is enough to ask about. */
function shortOf(body: readonly Node[]): readonly Node[] {
  const kept = new Set<DoubtEffect>();
  let write: DoubtEffect | null = null;
  // Bodies of calls are shared by all callers.
  const seen = new Set<readonly Node[]>();
  const visit = (nodes: readonly Node[]): void => {
    if (seen.has(nodes)) return;
    seen.add(nodes);
    for (const node of nodes) {
      if (node.kind === 'doubt' && (node.may === 'publish' || node.leftOut !== undefined)) kept.add(node);
      else if (node.kind === 'doubt') write = node;
      childrenOf(node).forEach(visit);
    }
  };
  visit(body);
  return [RISK, ...kept, ...(write === null ? [] : [write])];
}

/** Whether some part of the body throws, whichever way the code goes there. */
function mayNotReturn(nodes: readonly Node[]): boolean {
  let result = throwing.get(nodes);
  if (result === undefined) {
    result = nodes.some((node) => (node.kind === 'exit' && node.by === 'throw') || ((node.kind === 'call' || node.kind === 'inline' || node.kind === 'unawaited') && mayNotReturn(node.body)));
    throwing.set(nodes, result);
  }
  return result;
}
