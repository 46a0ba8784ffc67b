// Tells whether a function can give what it is asked for without an effect. One that writes only then, to make a missing key, is not called for that write.
import { childrenOf, hasKind, kindsIn, type Node } from '../domain/effects.js';

export type EffectKind = 'write' | 'publish';

/** The ways through some nodes that meet no effect of a kind, as bits of a set. */
const [GOES_ON, RETURNS_NOTHING, ANSWERS] = [1, 2, 4];

const known: Record<EffectKind, WeakMap<readonly Node[], number>> = { write: new WeakMap(), publish: new WeakMap() };

/** Whether a function's body can return a value, which is neither empty nor a failure, without any effect of that kind. */
export function answersWithout(body: readonly Node[], kind: EffectKind): boolean {
  return (waysThroughBody(body, kind) & ANSWERS) !== 0;
}

function waysThroughBody(body: readonly Node[], kind: EffectKind): number {
  return known[kind].getOrInsertComputed(body, () => waysThrough(body, kind));
}

function waysThrough(nodes: readonly Node[], kind: EffectKind): number {
  let returns = 0;
  for (const node of nodes) {
    const ways = waysThroughNode(node, kind);
    returns |= ways & ~GOES_ON;
    if ((ways & GOES_ON) === 0) return returns;
  }
  return returns | GOES_ON;
}

function waysThroughNode(node: Node, kind: EffectKind): number {
  const hasEffect = (nodes: readonly Node[]): boolean => hasKind(kindsIn(nodes), kind);
  switch (node.kind) {
    case 'write':
    case 'publish':
      return node.kind === kind ? 0 : GOES_ON;
    case 'exit':
      if (node.by === 'return') return node.isEmpty === true ? RETURNS_NOTHING : ANSWERS;
      return node.by === 'throw' ? 0 : GOES_ON;
    case 'call':
    case 'inline':
    case 'scope':
      // A callee that gives up with nothing has not done what it was called for.
      return !hasEffect(node.body) || (waysThroughBody(node.body, kind) & ~RETURNS_NOTHING) !== 0 ? GOES_ON : 0;
    case 'choice': {
      // Having no items is no other way to do the work.
      const arms = node.isOnAmount === true && node.arms.some(hasEffect) ? node.arms.filter(hasEffect) : node.arms;
      const ways = arms.reduce((all, arm) => all | waysThrough(arm, kind), 0);
      return node.isOnAmount === true && (ways & GOES_ON) !== 0 ? GOES_ON : ways;
    }
    case 'try':
      return waysThrough([...node.block, ...node.finalizer], kind);
    case 'chain':
      return waysThrough([...node.first, ...node.fulfilled], kind);
    default:
      return waysThrough(childrenOf(node).flat(), kind);
  }
}
