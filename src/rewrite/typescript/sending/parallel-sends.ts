/**
 * Lets the sends of a `Promise.all` wait for a later message of the same write. The runtime then starts them together,
 * whichever of them fails, as the code did:
 *
 *   await sendAs('parallel', () => Promise.all(users.map(notify)));
 */
import { ts } from '../../../core/typescript.js';
import { isInside } from '../../../editing/ast.js';
import { quoted } from '../../../editing/style.js';
import { canImportOutbox } from '../../../workspace/libraries.js';
import { fitsInCallback } from '../writing/capture/send-modes.js';
import { ancestorsOf, fileOf, isPublish, isUnder, levelsOf, nodeIn, type Level } from '../reading/code/steps.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { stepsUnder } from '../reading/trace/step-index.js';
import { loopsAround } from '../rules/order.js';
import { hasEffect, type Send } from './sends.js';

/** Returns the awaited `Promise.all` or `allSettled` around a send, if each of its branches only reads and sends once. */
export function findParallelCall(state: ScopeState, { step }: Send): Level | null {
  const {
    code: { context },
    steps,
  } = state;
  const [call, outer] = levelsOf(step).flatMap((level) =>
    ancestorsOf(level)
      .filter(isAwaitedAll)
      .map((node) => ({ frame: level.frame, node })),
  );
  if (call === undefined || outer !== undefined) return null;
  if (!canImportOutbox(context.workspace, context.service, fileOf(call.node)) || !fitsInCallback(call)) return null;
  const inside = stepsUnder(steps, call);
  const sends = inside.filter(isPublish);
  if (inside.some((each) => hasEffect(state, each)) || sends.some(({ bus }) => !bus.isAsync)) return null;
  const [list] = call.node.arguments;
  const branches = list !== undefined && ts.isArrayLiteralExpression(list) ? list.elements : call.node.arguments;
  const sendsOnce = (branch: ts.Node): boolean =>
    sends.filter((each) => isInside(nodeIn(each, call.frame) ?? call.node, branch)).length <= 1;
  const isMap = ({ frame, node }: Level): boolean =>
    frame.kind === 'map' && node === frame.fn && frame.parent === call.frame;
  const loops = sends.flatMap(loopsAround).filter((loop) => isUnder(loop, call));
  return branches.every(sendsOnce) && loops.every(isMap) ? call : null;
}

function isAwaitedAll(node: ts.Node): node is ts.CallExpression {
  return (
    ts.isCallExpression(node) &&
    ts.isAwaitExpression(node.parent) &&
    /^Promise\.all(?:Settled)?$/.test(node.expression.getText())
  );
}

export function writeParallelCall(state: ScopeState, send: Send): void {
  const { edits } = state;
  const node = send.isDeferred ? findParallelCall(state, send)?.node : undefined;
  if (node !== undefined)
    edits.wrap(node, 'sendAs', `${quoted(edits.set.open(fileOf(node)).style, 'parallel')}, () => `);
}
