// Tells whether a function can give what it is asked for without a write. One that writes only then, to make a missing key, is not called for that write.
import { oncePerObject } from '../../core/memo.js';
import { childrenOf, hasKind, kindsIn, type Node } from '../domain/effects.js';

/** The ways through some nodes that meet no write, as bits of a set. */
const [GOES_ON, RETURNS_NOTHING, ANSWERS] = [1, 2, 4];

/** Whether a function's body can return a value, which is neither empty nor a failure, without any write. */
export function answersWithoutWrite(body: readonly Node[]): boolean {
  return (waysThroughBody(body) & ANSWERS) !== 0;
}

const waysThroughBody = oncePerObject(waysThrough);

function waysThrough(nodes: readonly Node[]): number {
  let returns = 0;
  for (const node of nodes) {
    const ways = waysThroughNode(node);
    returns |= ways & ~GOES_ON;
    if ((ways & GOES_ON) === 0) return returns;
  }
  return returns | GOES_ON;
}

function waysThroughNode(node: Node): number {
  switch (node.kind) {
    case 'write':
      return 0;
    case 'exit':
      if (node.by === 'return') return node.isEmpty === true ? RETURNS_NOTHING : ANSWERS;
      return node.by === 'throw' ? 0 : GOES_ON;
    case 'call':
    case 'inline':
    case 'scope':
      // A callee that gives up with nothing has not done what it was called for.
      return !writes(node.body) || (waysThroughBody(node.body) & ~RETURNS_NOTHING) !== 0 ? GOES_ON : 0;
    case 'choice': {
      // Having no items is no other way to do the work.
      const arms = node.isOnAmount === true && node.arms.some(writes) ? node.arms.filter(writes) : node.arms;
      const ways = arms.reduce((all, arm) => all | waysThrough(arm), 0);
      return node.isOnAmount === true && (ways & GOES_ON) !== 0 ? GOES_ON : ways;
    }
    case 'try':
      return waysThrough([...node.block, ...node.finalizer]);
    case 'chain':
      return waysThrough([...node.first, ...node.fulfilled]);
    default:
      return waysThrough(childrenOf(node).flat());
  }
}

function writes(nodes: readonly Node[]): boolean {
  return hasKind(kindsIn(nodes), 'write');
}
