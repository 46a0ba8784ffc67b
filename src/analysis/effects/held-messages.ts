/** Messages that a client holds back until it is told to send them: those of a Kafka transaction, or of a Redis pipeline. */
import { getOrMake, oncePerObject } from '../../core/memo.js';
import type { Call } from '../run/calls.js';
import type { Frame } from '../run/machine.js';
import { childrenOf, type Node } from './effects.js';

/** By the name of the variable that holds them. */
const heldIn = oncePerObject<Frame['home'], Map<string, WeakSet<Node>>>(() => new Map());

/** Notes that these publishes wait in what the call is made on. */
export function holdMessages({ home }: Frame, { receiver }: Call, publishes: readonly Node[]): void {
  if (receiver?.kind === 'name') for (const publish of publishes) getOrMake(heldIn(home), receiver.name, () => new WeakSet<Node>()).add(publish);
}

/** Moves them to the call that sends them, with the loops and branches around them that do nothing else. Others stay where they are written. */
export function sendHeld(frame: Frame, { receiver }: Call): void {
  const held = receiver?.kind === 'name' ? heldIn(frame.home).get(receiver.name) : undefined;
  if (receiver?.kind !== 'name' || held === undefined) return;
  heldIn(frame.home).delete(receiver.name);
  const leavesOf = (node: Node): readonly Node[] => (node.kind === 'loop' || node.kind === 'choice' || node.kind === 'inline' ? childrenOf(node).flat().flatMap(leavesOf) : [node]);
  const sent = frame.nodes.filter((node) => {
    const leaves = leavesOf(node);
    return leaves.length > 0 && leaves.every((leaf) => held.has(leaf));
  });
  frame.nodes.splice(0, frame.nodes.length, ...frame.nodes.filter((node) => !sent.includes(node)), ...sent);
}
