/**
 * Reads what a stored call is given, and whether it needs its request. Only what the source shows counts, since the
 * runtime checks each value again.
 */
import { ts } from '../../../core/typescript.js';
import { callsIn, enclosingFunction, isFunctionNode, type FunctionNode } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { isKnownStack } from '../../../workspace/stacks.js';
import { onlyObserves } from '../reading/calls/observing-calls.js';
import { findPackage } from '../reading/calls/outside-effects.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { wrapsHandle } from '../reading/values/handles.js';
import { bare, calleeFunctions, packageExportOf, valuesOf } from '../reading/values/origins.js';

const CONTEXT_PACKAGES = /async_hooks|\bcls\b|continuation-local-storage|(?:http|request)-context|^next\/headers$/;
const REQUEST_NAMES = /^(?:req|res|trx|tx|queryRunner|entityManager)$/;
const REQUEST_TYPES =
  /\b(?:(?:Fastify|Next|NextApi)?Request|Response|EntityManager|QueryRunner|TransactionClient|ClientSession|PoolClient)$/;
const MAX_VALUES = 200;
const MAX_FUNCTIONS = 200;

/** Lists the arguments of a call, with the values that they are seen to be or to hold. */
export const listGivenValues = oncePerView((code, call: ts.CallExpression): readonly ts.Node[] => {
  const values = new Set<ts.Node>(call.arguments.map(bare));
  for (const node of values)
    if (values.size < MAX_VALUES) for (const part of listParts(code, node)) values.add(bare(part));
  return [...values];
});

function listParts(code: Code, node: ts.Node): readonly ts.Node[] {
  if (ts.isObjectLiteralExpression(node)) return node.properties;
  if (ts.isArrayLiteralExpression(node)) return node.elements;
  if (ts.isPropertyAssignment(node)) return [node.initializer];
  if (ts.isShorthandPropertyAssignment(node)) return [node.name];
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse];
  if (ts.isNewExpression(node)) return node.arguments?.filter(ts.isNewExpression) ?? [];
  if (ts.isPropertyAccessExpression(node)) return valuesOf(code, node).filter(ts.isNewExpression);
  if (!ts.isIdentifier(node)) return [];
  const variable = findVariable(node, node.text);
  return variable !== null && ts.isParameter(variable) ? [variable] : valuesOf(code, node);
}

/** True for a function, a connected client, and a request, a response or a transaction. */
export function isUnstorable(code: Code, value: ts.Node): boolean {
  if (isFunctionNode(value) || ts.isClassLike(value)) return !ts.isGetAccessor(value);
  const module = ts.isNewExpression(value) ? packageExportOf(code, value.expression) : null;
  if (module !== null && /^(?:default|Redis|Cluster|Queue|Pool|\w*Client)$/.test(module.name))
    return isKnownStack(module.module) || /redis/.test(module.module);
  if (wrapsHandle(code, value)) return true;
  // The option `db` of pg-boss is an object of functions.
  if (ts.isCallExpression(value) && packageExportOf(code, value.expression)?.module === 'pg-boss') return true;
  if (ts.isCallExpression(value))
    return value.arguments.length === 0 && /^(?:transaction|connect|startSession)$/.test(methodOf(value));
  if (!ts.isParameter(value) || !ts.isIdentifier(value.name)) return false;
  const { name, type, parent } = value;
  if (type !== undefined) return ts.isFunctionTypeNode(type) || REQUEST_TYPES.test(type.getText());
  const isCalled = callsIn(parent).some(({ expression }) => expression.getText() === name.text);
  return isCalled || REQUEST_NAMES.test(name.text) || code.resolved(parent.parent)?.effects.transaction === true;
}

/** True if a function, or one that it calls other than to log, reads an async context or lives for one request. */
export function readsRequest(code: Code, start: FunctionNode): boolean {
  const functions = new Set<ts.Node>([start]);
  for (const fn of functions) {
    const { readsContext, callees } = readFunction(code, fn);
    if (readsContext) return true;
    if (functions.size < MAX_FUNCTIONS) for (const callee of callees) functions.add(callee);
  }
  return false;
}

const readFunction = oncePerView((code, fn: ts.Node) => {
  const owner = ts.findAncestor(fn, ts.isClassLike)?.getText() ?? '';
  const calls = callsIn(fn).filter((each) => !onlyObserves(code, each));
  const readsContext =
    /\bScope\.REQUEST\b|@Inject\((?:REQUEST|CONTEXT)\)/.test(owner) ||
    calls.some((call) => methodOf(call) === 'getStore' || CONTEXT_PACKAGES.test(findPackage(code, call) ?? ''));
  // The callbacks that other callers pass to a helper do not run here.
  const isCallback = (each: ts.Node): boolean => ts.isCallExpression(each.parent) && enclosingFunction(each) !== null;
  return {
    readsContext,
    callees: calls.flatMap((call) => calleeFunctions(code, call)).filter((each) => !isCallback(each)),
  };
});
