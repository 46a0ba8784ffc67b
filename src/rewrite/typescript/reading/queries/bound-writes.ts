/**
 * Recognises a write through a method that the code has bound to its model:
 *
 *     validate(body).then(Order.create.bind(Order));
 *
 * No call in the source names the method, so only the scan can tell that it writes. It joins through the pool.
 */
import { findOrmRewriter } from '../../../../adapters/orms.js';
import { isSameSpan } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { rangeOf, type QueryStep } from '../code/steps.js';
import { follow } from '../values/constants.js';

/** Returns the step for a call of a bound method, or for a `then` that is given one. Null for any other call. */
export function findBoundWrite(code: Code, call: ts.CallExpression): Omit<QueryStep, 'frame'> | null {
  const isThen = methodOf(call) === 'then';
  const method = isThen ? call.arguments[0] : call.expression;
  if (!code.isJoined || method === undefined || code.resolved(call)?.effects.write !== true) return null;
  const { node: value } = follow(code, { node: method, frame: null });
  if (!ts.isCallExpression(value) || methodOf(value) !== 'bind') return null;
  const place = rangeOf(isThen ? method : call);
  const write = code.context.analysis.result.findings
    .flatMap(({ writes }) => writes)
    .find(({ span }) => isSameSpan(span, place));
  const orm = write && findOrmRewriter(write.orm);
  if (orm === undefined) return null;
  return { kind: 'query', node: call, orm, action: 'write', root: method, enlistment: 'pool', isLazy: false };
}
