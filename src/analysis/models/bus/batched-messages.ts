// Moves a publish from the call that adds it to a batch, `pipeline.publish(…)`, to the later call that sends the batch, `pipeline.exec()`.
import type { Expression } from '../../../ir/facts.js';
import { childrenOf, type Node } from '../../domain/effects.js';
import type { Call } from '../../interpreter/calls.js';
import { definitionOf } from '../../interpreter/definitions.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { isReplaced } from '../../symbols/assignments.js';

/** Batched publishes, keyed by the initializer of the variable that holds the batch. */
const publishesByBatch = new WeakMap<Expression, WeakSet<Node>>();

/** Returns the initializer of the variable that the call is made on, which identifies the batch. */
function batchOf({ scope }: Frame, { receiver }: Call): Expression | null {
  return receiver?.kind === 'name' ? definitionOf(scope, receiver.name) : null;
}

/** Records that these publishes are batched in the call's receiver. */
export function holdMessages(
  { program }: InterpreterState,
  frame: Frame,
  call: Call,
  publishes: readonly Node[],
): void {
  const holder = batchOf(frame, call);
  if (holder === null || call.receiver?.kind !== 'name' || isReplaced(program.facts(frame.file), call.receiver.name))
    return;
  for (const publish of publishes)
    publishesByBatch.set(holder, (publishesByBatch.get(holder) ?? new WeakSet<Node>()).add(publish));
}

/** Moves batched publishes to the call that sends them, with loops and branches that contain nothing else. Others stay in place. */
export function sendHeld(frame: Frame, call: Call): void {
  const holder = batchOf(frame, call);
  const held = holder === null ? undefined : publishesByBatch.get(holder);
  if (holder === null || held === undefined) return;
  publishesByBatch.delete(holder);
  const leavesOf = (node: Node): readonly Node[] =>
    node.kind === 'loop' || node.kind === 'choice' || node.kind === 'inline'
      ? childrenOf(node).flat().flatMap(leavesOf)
      : [node];
  const sent = frame.nodes.filter((node) => {
    const leaves = leavesOf(node);
    return leaves.length > 0 && leaves.every((leaf) => held.has(leaf));
  });
  frame.nodes.splice(0, frame.nodes.length, ...frame.nodes.filter((node) => !sent.includes(node)), ...sent);
}
