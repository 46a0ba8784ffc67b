/**
 * Tells whether a `return` of a helper keeps its caller from reaching later code:
 *
 *     if (berth < 1) return null;              // in `grant`
 *
 *     const permit = await grant(berth);
 *     if (!permit) throw new Error('denied');
 *     await queue.add('granted', permit);      // follows only the other returns of `grant`
 */
import { ts } from '../../../../core/typescript.js';
import { decoratorsOf, isAsync, isInside } from '../../../../editing/ast.js';
import { assignedNames } from '../../../../editing/scope.js';
import { findChain } from '../code/chains.js';
import { oncePerView, type Code } from '../code/code.js';
import { ancestorsOf, nodeIn, type Level, type TraceFrame } from '../code/steps.js';
import { listGuards } from '../values/guards.js';
import { calleeFunctions } from '../values/origins.js';
import { toConstant } from '../values/primitives.js';
import { evaluateResult, isTrue, type Bindings, type ResultValue } from '../values/result-values.js';

/** True if no run reaches `later` after the function of `frame` has left by `exit`. */
export function isResultRejected(code: Code, frame: TraceFrame, exit: ts.ReturnStatement, later: Level): boolean {
  const value = readReturned(code, exit);
  let isPromise = false;
  for (let level: Level = { frame, node: exit }; value !== null;) {
    const { parent, site, fn, kind } = level.frame;
    if (parent === null || site === null || !passesResultOn(code, level)) return false;
    const carrier = findCarrier(site);
    isPromise = (isPromise || isAsync(fn) || kind === 'transaction') && !ts.isAwaitExpression(carrier);
    const target = nodeIn(later, parent);
    if (target !== null) {
      const bindings = isPromise ? null : bindResult(parent, site, carrier, value);
      const guards = bindings === null ? [] : listGuards(target).filter(({ test }) => test.end >= site.end);
      return guards.some(({ test, holds }) => isTrue(evaluateResult(code, test, bindings ?? new Map())) === !holds);
    }
    if (!ts.isReturnStatement(carrier.parent) && carrier !== parent.fn.body) return false;
    level = { frame: parent, node: site };
  }
  return false;
}

const readReturned = oncePerView((code, { expression }: ts.ReturnStatement): ResultValue =>
  expression === undefined ? toConstant(undefined) : evaluateResult(code, expression, new Map()),
);

/** True if the call of a level's function gives what that returns there. A `finally` may return something else. */
function passesResultOn(code: Code, level: Level): boolean {
  const { site, fn, kind } = level.frame;
  const hasFinally = (node: ts.Node): boolean =>
    ts.isTryStatement(node) && /\breturn\b/.test(node.finallyBlock?.getText() ?? '');
  if (site === null || !ts.isCallExpression(site) || ancestorsOf(level).some(hasFinally)) return false;
  if (fn.asteriskToken !== undefined || decoratorsOf(fn).length > 0) return false;
  if (kind === 'call') return calleeFunctions(code, site).includes(fn);
  // Older drivers of MongoDB return the answer to the commit.
  return kind === 'transaction' && code.context.service.database !== 'mongodb' && findChain(code, site) !== null;
}

/** Returns the outermost `await` around a call, or the call. */
function findCarrier(call: ts.Node): ts.Node {
  let carrier = call;
  for (let { parent } = call; ts.isAwaitExpression(parent) || ts.isParenthesizedExpression(parent); { parent } = parent)
    carrier = ts.isAwaitExpression(parent) ? parent : carrier;
  return carrier;
}

/** Binds the call itself, which may stand in a test, and the variables that it initialises and nothing assigns again. */
function bindResult({ fn }: TraceFrame, site: ts.Node, carrier: ts.Node, value: ResultValue): Bindings {
  const bindings = new Map<ts.Node, ResultValue>([[site, value]]);
  const { parent } = carrier;
  if (!ts.isVariableDeclaration(parent) || !isInside(carrier, parent.initializer)) return bindings;
  const isKept = (name: ts.Node): boolean => ts.isIdentifier(name) && !assignedNames(fn).has(name.text);
  if (isKept(parent.name)) bindings.set(parent, value);
  for (const element of ts.isObjectBindingPattern(parent.name) ? parent.name.elements : []) {
    const { name, propertyName = name, initializer, dotDotDotToken } = element;
    if (value?.kind === 'object' && isKept(name) && ts.isIdentifier(propertyName) && !initializer && !dotDotDotToken)
      bindings.set(element, value.read(propertyName.text));
  }
  return bindings;
}
