/**
 * Finds the unknown calls that get a subscriber's delivery or its context. They may acknowledge it, whatever their name:
 *
 *   await orders.insert(order);
 *   toolkit.settle(message);
 */
import { ts } from '../../../core/typescript.js';
import { decoratorNames, isFunctionNode, unwrap } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { effectOfCall, findPackage } from '../reading/calls/outside-effects.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { fileOf, type ExternalStep } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';

const MAX_DEPTH = 5;

/** Gives such calls of a step the role `answer`. */
export function withAcknowledgements(code: Code, step: ExternalStep): ExternalStep {
  const calls = step.merged ?? [step];
  const isAnswer = (call: ExternalStep): boolean => call.role === 'other' && mayAcknowledge(code, call.node);
  if (step.wait !== undefined || !calls.some(isAnswer)) return step;
  const merged = step.merged?.map((call): ExternalStep => (isAnswer(call) ? { ...call, role: 'answer' } : call));
  return { ...step, role: 'answer', ...(merged && { merged }) };
}

const mayAcknowledge = oncePerView((code, call: ts.Node): boolean => {
  if (!ts.isCallExpression(call) || effectOfCall(code, call) !== 'unknown') return false;
  const use = useOf(call);
  if (useOf(use.node).kind === 'value' && use.kind === 'awaited') return false;
  const callee = call.expression;
  const receiver = ts.isPropertyAccessExpression(callee) ? callee.expression : callee;
  // A job's own methods, such as `updateProgress`, are known.
  const given = /^bull/.test(findPackage(code, call) ?? '') ? [] : [receiver, ...call.arguments];
  return given.some((each) => isDelivery(code, each));
});

/** True for a subscriber's delivery, or a value by which it can be acknowledged. */
export function isDelivery(code: Code, given: ts.Expression, depth = 0): boolean {
  const value = unwrap(given);
  const follows = (inner: ts.Expression | undefined): boolean =>
    inner !== undefined && isDelivery(code, inner, depth + 1);
  if (depth > MAX_DEPTH) return false;
  if (ts.isCallExpression(value)) return ts.isPropertyAccessExpression(value.expression) && follows(value.expression);
  if (ts.isPropertyAccessExpression(value)) return HANDLES.test(value.name.text) && follows(value.expression);
  if (ts.isArrayLiteralExpression(value)) return value.elements.some(follows);
  if (ts.isObjectLiteralExpression(value))
    return value.properties.some((each) =>
      ts.isPropertyAssignment(each)
        ? follows(each.initializer)
        : ts.isShorthandPropertyAssignment(each) && follows(each.name),
    );
  const variable = ts.isIdentifier(value) ? findVariable(value, value.text) : null;
  if (variable === null) return false;
  if (ts.isBindingElement(variable) && !HANDLES.test((variable.propertyName ?? variable.name).getText())) return false;
  const declaration = ts.isBindingElement(variable) ? variable.parent.parent : variable;
  const fn = declaration.parent;
  if (!ts.isParameter(declaration) || !isFunctionNode(fn)) return follows(declaration.initializer);
  const at = fn.parameters.indexOf(declaration);
  const isSubscriber = code.context.analysis.result.subscribers.some(
    ({ span }) => span.file === fileOf(fn) && code.functionAt(span) === fn,
  );
  if (!isSubscriber) return code.callersOf(fn).some((call) => follows(call.arguments[at]));
  // A decorated method gets the parsed payload first.
  const decorators = decoratorNames(declaration);
  return decorators.length > 0 ? !/Payload/.test(decorators.join()) : at > 0 || decoratorNames(fn).length === 0;
}

/** The members of a delivery or a context by which it can be acknowledged. */
const HANDLES =
  /^(?:get(?:Message|ChannelRef|Consumer|Args)|message|fields|deliveryTag|offset|ackId|[rR]eceiptHandle)$/;
