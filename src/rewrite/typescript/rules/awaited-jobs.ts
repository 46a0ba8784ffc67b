/**
 * Finds code that waits for a message's effect while its transaction is open, in the handler or in a caller:
 *
 *     await db.transaction(async (trx) => {
 *       await requestExport(trx, id);
 *       await once(queueEvents, 'completed');
 *     });
 *
 * Such a message cannot follow the commit, because the commit follows the message.
 */
import { ts } from '../../../core/typescript.js';
import { callsIn, findIn, isFunctionNode, isInside, nodesBelow } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { findPackage } from '../reading/calls/outside-effects.js';
import { isNewPromise } from '../reading/code/bluebird.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import type { Level } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { parameterOf } from '../reading/values/function-values.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { listOpenStretches, type Stretch } from './open-stretches.js';

const MAX_DEPTH = 4;
const WAITING_METHODS = /^(?:waitUntilFinished|b[lr]pop(?:lpush)?|blmove|bzpopm(?:in|ax)|xread(?:group)?)$/i;
const WAITING_FUNCTIONS =
  /^(?:(?:node:)?events:once|eventemitter2:waitFor|(?:p-event|p-wait-for|async-wait-until):.*)$/;
/** The events of streams, sockets and child processes. */
const STREAM_EVENT = /^['"`](?:data|end|finish|close|error|drain|exit|open|connect|ready|response|timeout|abort)['"`]$/;

/** Returns the first such wait after a publish, or undefined. */
export function findWaitForJob(code: Code, publish: Level): ts.Node | undefined {
  return listOpenStretches(code, publish).flatMap((stretch) => findWaitAfter(code, stretch) ?? [])[0];
}

function findWaitAfter(code: Code, { fn, site, end }: Stretch): ts.Node | undefined {
  const frame = { parent: null, site: null, kind: 'root', fn } as const;
  return nodesBelow(fn).find((node) => {
    // `new Promise((resolve) => { waiting.set(id, resolve); publish(id); })`
    if (node === site) return isNewPromise(node) && isSettledByOthers(node);
    if (node.pos < site.end || node.end > end) return false;
    const value = findAwaitedValue(node) ?? node;
    return !isInside(site, value) && waits(code, value, 0) && !cannotFollow({ frame, node: site }, { frame, node });
  });
}

/** Returns the initializer of `reply` in `await reply`. Such a promise is often made before the publish. */
function findAwaitedValue(node: ts.Node): ts.Node | undefined {
  if (!ts.isIdentifier(node) || !/^(?:awaited|returned)$/.test(useOf(node).kind)) return undefined;
  return findVariable(node, node.text)?.initializer;
}

function waits(code: Code, node: ts.Node, depth: number): boolean {
  if (ts.isWhileStatement(node) || ts.isDoStatement(node) || ts.isForStatement(node)) return polls(code, node);
  if (isNewPromise(node)) return isSettledByOthers(node);
  if (!ts.isCallExpression(node) || useOf(node).kind === 'discarded') return false;
  const method = methodOf(node);
  if (WAITING_METHODS.test(method) || (method === 'finished' && node.arguments.length === 0)) return true;
  if (WAITING_FUNCTIONS.test(`${findPackage(code, node) ?? ''}:${method}`)) return !namesStreamEvent(node);
  if (depth === MAX_DEPTH || parameterOf(node.expression) !== null) return false;
  return calleeFunctions(code, node).some((fn) => waitsInside[depth]?.(code, fn));
}

const waitsInside = Array.from({ length: MAX_DEPTH }, (_, depth) =>
  oncePerView((code, fn: ts.Node): boolean => findIn(fn, (node) => waits(code, node, depth + 1)) !== undefined),
);

/** True for a loop that sleeps until it sees something. One that retries has a `catch`, and one that works writes. */
function polls(code: Code, loop: ts.IterationStatement): boolean {
  const calls = callsIn(loop);
  const sleeps = (call: ts.CallExpression): boolean =>
    /timers|^delay$/.test(findPackage(code, call) ?? '') ||
    [call.expression, ...calleeFunctions(code, call)].some((each) =>
      /\b(?:setTimeout|sleep|delay)\b/.test(each.getText()),
    );
  const works = (call: ts.Node): boolean =>
    code.resolved(call)?.effects.write === true || code.resolved(call)?.effects.publish === true;
  return calls.some(sleeps) && !calls.some(works) && findIn(loop, ts.isCatchClause) === undefined;
}

/** True for a promise whose `resolve` goes to a listener, to an interval, or into a table of pending replies. */
function isSettledByOthers(promise: ts.NewExpression): boolean {
  const [executor] = promise.arguments ?? [];
  if (executor === undefined || !isFunctionNode(executor)) return false;
  const name = executor.parameters[0]?.name.getText();
  const hasResolve = (root: ts.Node): boolean =>
    findIn(root, (each) => ts.isIdentifier(each) && each.text === name) !== undefined;
  const handsOver = (node: ts.Node): boolean => {
    if (ts.isBinaryExpression(node)) return ts.isElementAccessExpression(node.left) && hasResolve(node.right);
    if (!ts.isCallExpression(node)) return false;
    if (methodOf(node) === 'set') return node.arguments.length === 2 && node.arguments.some(hasResolve);
    return /^(?:on|once|addListener|consume|setInterval)$/.test(methodOf(node)) && !namesStreamEvent(node);
  };
  return findIn(executor, handsOver) !== undefined;
}

function namesStreamEvent(call: ts.CallExpression): boolean {
  return call.arguments.some((each) => STREAM_EVENT.test(each.getText()));
}
