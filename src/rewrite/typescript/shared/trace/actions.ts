/** Facts about a function's syntax that the tracer needs and that do not depend on the call path. Memoized across findings. */
import { oncePerObject } from '../../../../core/memo.js';
import { ts } from '../../../../core/typescript.js';
import {
  decoratorsOf,
  findIn,
  isAssignment,
  isFunctionNode,
  unwrap,
  type FunctionNode,
} from '../../../../editing/ast.js';
import { outlineOf } from '../../../../editing/outline.js';
import { isNewPromise } from './bluebird.js';
import { callbackKind, continuesPromise } from './callbacks.js';
import { oncePerView } from './code.js';
import {
  externalRole,
  isAssertion,
  isInProcess,
  isListValue,
  isLogging,
  isTelemetry,
  methodOf,
} from './external-calls.js';
import { effectOfCall, findPackage } from './outside-effects.js';
import { findChain, isInvocation } from './queries.js';
import { otherDecoratorsOf } from './scope-decorator.js';
import { isRejection } from './uses.js';

/** True for an action: a call, `new Promise`, `throw`, `await` or `yield`. Only these can become steps of a trace, or lead to steps. */
function isAction(node: ts.Node): boolean {
  return (
    isInvocation(node) ||
    isNewPromise(node) ||
    ts.isThrowStatement(node) ||
    ts.isAwaitExpression(node) ||
    ts.isYieldExpression(node) ||
    (ts.isForOfStatement(node) && node.awaitModifier !== undefined)
  );
}

function isDefinition(node: ts.Node): boolean {
  return ts.isFunctionLike(node) || ts.isClassLike(node) || ts.isTypeNode(node);
}

/** Returns the outermost actions below a node, skipping nested functions, classes and types. */
export const actionsBelow = outlineOf(isAction, isDefinition);

/** Returns the outermost actions in a node, or the node itself if it is an action. */
export const actionsIn = oncePerObject((node: ts.Node): readonly ts.Node[] => {
  if (isDefinition(node)) return [];
  return isAction(node) ? [node] : actionsBelow(node);
});

/** Returns a call's callee and effects (`call`), its ORM query (`chain`), and the name of the outboxify function that it runs (`generated`). */
export const readCall = oncePerView((code, node: ts.CallExpression | ts.TaggedTemplateExpression) => {
  const isContinued =
    ts.isCallExpression(node) && (/^(?:then|catch|finally)$/.test(methodOf(node)) || continuesPromise(code, node));
  return {
    call: code.resolved(node),
    chain: isContinued ? null : findChain(code, node),
    generated: code.generatedName(node),
    /** The actions in its callee and its arguments. */
    operands: actionsBelow(node),
    isRejected: isRejection(node),
  };
});

/**
 * For a call of non-project code: `runnable` lists the arguments that it may call, and `asserts` says that its purpose
 * is to throw. `usual` is its role as an external step, such as 'timer', before the call stack is considered; null if
 * it stays in process.
 */
export const readForeignCall = oncePerView((code, node: ts.CallExpression) => {
  const call = code.resolved(node);
  const hasEffects = call !== undefined && (call.effects.read || call.effects.write || call.effects.publish);
  const runnable = node.arguments.map(unwrap).flatMap((argument, index) => {
    const isWaitFor = ts.isCallExpression(argument) && code.generatedName(argument) === 'waitFor';
    const tracked = isWaitFor ? argument.arguments[0] : undefined;
    const callback = tracked ?? argument;
    const mayBeCalled = hasEffects || isFunctionNode(callback) || callbackKind(code, node, index) !== null;
    return mayBeCalled ? [{ index, written: callback }] : [];
  });
  const role = continuesPromise(code, node) ? null : externalRole(node, call);
  const isLocal =
    role === 'other' &&
    ((call?.callee.kind !== 'external' && isInProcess(findPackage(code, node) ?? '')) ||
      (!hasEffects && isListValue(node) && effectOfCall(code, node) === 'unknown'));
  return { asserts: isAssertion(node), usual: isLocal ? null : role, hasEffects, runnable };
});

/** True for a function that does nothing but log or measure. */
export function onlyLogs({ body }: FunctionNode): boolean {
  const isLog = (node: ts.Node): boolean => ts.isCallExpression(node) && (isLogging(node) || isTelemetry(node));
  const changesState = (node: ts.Node): boolean => ts.isBinaryExpression(node) && isAssignment(node);
  return body !== undefined && actionsIn(body).every(isLog) && findIn(body, changesState) === undefined;
}

export const readDecorators = oncePerObject((fn: FunctionNode) => ({
  isTransactional: decoratorsOf(fn).some((each) => each.getText() === '@Transactional()'),
  /** The first decorator that changes when, or in which transaction, the function runs. */
  decorator: otherDecoratorsOf(fn).find(changesExecution),
}));

/** True if a decorator changes timing or transaction. For `@OnEvent`, only the options count, not the event name. */
function changesExecution({ expression }: ts.Decorator): boolean {
  const isListener = ts.isCallExpression(expression) && expression.expression.getText() === 'OnEvent';
  const parts = isListener ? expression.arguments.slice(1) : [expression];
  return parts.some((part) => /Transaction|RequestContext|async|nextTick|promisify/.test(part.getText()));
}
