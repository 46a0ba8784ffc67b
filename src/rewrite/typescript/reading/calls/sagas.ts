/**
 * Recognises a saga of Nest that turns an event into its commands at once, and does nothing else:
 *
 *     retired = (events) => events.pipe(ofType(HiveRetired), map(({ id }) => new CollectFrames(id)));
 *
 * The bus then starts each command's handler while it publishes the event, as it starts a listener. Other operators,
 * such as `delay` or `bufferCount`, may pass an event on later, or in the context of another request.
 */
import type { FunctionRef } from '../../../../core/finding.js';
import { isWithin } from '../../../../core/place.js';
import { ts } from '../../../../core/typescript.js';
import { callsIn, decoratorNames, isAsync, isFunctionNode, nodesBelow, unwrap } from '../../../../editing/ast.js';
import { oncePerView, type Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { rangeOf } from '../code/steps.js';
import { listReturns } from '../values/exits.js';
import { packageExportOf } from '../values/origins.js';

/** True for the `pipe` of such a saga. */
export const isDirectSaga = oncePerView((code, pipe: ts.Node): boolean => {
  if (!ts.isCallExpression(pipe) || methodOf(pipe) !== 'pipe' || !/^[\w$]+\s*\.pipe$/.test(pipe.expression.getText()))
    return false;
  return ts.findAncestor(pipe, isSaga) !== undefined && pipe.arguments.every((each) => isDirect(code, each));
});

/** True if a saga may hear an event that is not among `listeners` as a direct one. */
export function hasUnfollowedSaga(code: Code, event: string, listeners: readonly FunctionRef[]): boolean {
  const isFollowed = (saga: ts.Node): boolean => {
    const pipes = callsIn(saga).filter((call) => methodOf(call) === 'pipe');
    const isListed = listeners.some(({ span }) => isWithin(span, rangeOf(saga)));
    if (isListed) return pipes.length === 1 && pipes.every((pipe) => isDirectSaga(code, pipe));
    const picksOthers =
      pipes.length > 0 && pipes.every((pipe) => /^ofType\([\w\s,]*\)$/.test(pipe.arguments[0]?.getText() ?? ''));
    return picksOthers && !saga.getText().includes(event);
  };
  return code.project
    .filesMentioning('@Saga(', code.context.service.root)
    .flatMap((file) => code.project.source(file) ?? [])
    .filter(({ text }) => text.includes(event))
    .some((source) => !nodesBelow(source).filter(isSaga).every(isFollowed));
}

function isSaga(node: ts.Node): boolean {
  return ts.isClassElement(node) && decoratorNames(node).includes('Saga');
}

function isDirect(code: Code, operator: ts.Expression): boolean {
  if (!ts.isCallExpression(operator)) return false;
  const name = findOperator(code, operator);
  if (name === 'ofType') return true;
  const [callback, other] = operator.arguments;
  if (callback === undefined || other !== undefined || !isFunctionNode(callback) || isAsync(callback)) return false;
  if (/^(?:map|filter|tap)$/.test(name)) return true;
  // These subscribe to what the callback returns, which has to give its values at once.
  const results = ts.isBlock(callback.body)
    ? listReturns(callback).flatMap(({ expression }) => expression ?? [])
    : [callback.body];
  return /^(?:merge|concat|switch|flat)Map$/.test(name) && results.every((each) => isList(code, each));
}

function isList(code: Code, written: ts.Expression): boolean {
  const node = unwrap(written);
  if (!ts.isCallExpression(node)) return ts.isArrayLiteralExpression(node) || node.getText() === 'EMPTY';
  const [first] = node.arguments;
  const name = findOperator(code, node);
  return name === 'of' || methodOf(node) === 'map' || (name === 'from' && first !== undefined && isList(code, first));
}

/** Returns the name of a function of RxJS or of Nest's CQRS package, or ''. */
function findOperator(code: Code, call: ts.CallExpression): string {
  const found = packageExportOf(code, call.expression);
  return found !== null && /^(?:rxjs(?:\/|$)|@nestjs\/cqrs$)/.test(found.module) ? found.name : '';
}
