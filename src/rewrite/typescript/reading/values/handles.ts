/**
 * Finds the handle of a transaction in what a call is given. Such a call has to run while that transaction is open:
 *
 *     await boss.send('print', { id }, { db: adapt(trx) });
 *
 * A name such as `transaction` is no evidence, since payments have those too. A query's result is no handle.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, isFunctionNode, unwrap } from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { calleeFunctions } from './origins.js';

const HANDLE_TYPES = /\b(?:EntityManager|QueryRunner|TransactionClient|ClientSession|PoolClient|Knex\.Transaction)$/;
const OPENERS = /^(?:transaction|startTransaction|createQueryRunner|startSession|getConnection|connect)$/;
const RUNS_TRANSACTION = /transact|atomic|tr?xn?$|^(?:begin|execute)$/i;
/** The members of a handle that run queries too. */
const CARRYING_MEMBERS = /^(?:manager|queryRunner|client|connection|query|raw|execute\w*|bind)$/;

/** `path` has the calls that lead to `call`, whose arguments stand for the parameters on the way. */
export function findGivenHandle(
  code: Code,
  call: ts.CallExpression | ts.NewExpression,
  path: readonly ts.CallExpression[] = [],
): ts.Node | undefined {
  // A callback that ends the call is code of its own.
  const values = new Set<ts.Node>(call.arguments?.filter((each) => !isFunctionNode(each)));
  for (const value of values) {
    if (ts.isIdentifier(value) && isHandle(code, value)) return value;
    for (const part of listParts(code, value, path)) values.add(part);
  }
  return undefined;
}

/** True for a call whose result holds a handle, such as `adapt(trx)`. */
export function wrapsHandle(code: Code, node: ts.Node): boolean {
  return ts.isCallOrNewExpression(node) && mayWrap(code, node) && findGivenHandle(code, node) !== undefined;
}

function mayWrap(code: Code, call: ts.Node): boolean {
  const { read, write } = code.resolved(call)?.effects ?? {};
  return read !== true && write !== true && !ts.isAwaitExpression(call.parent);
}

function isHandle(code: Code, name: ts.Identifier): boolean {
  const variable = findVariable(name, name.text);
  if (variable === null || ts.isBindingElement(variable) || enclosingFunction(variable) === null) return false;
  if (HANDLE_TYPES.test(variable.type?.getText() ?? '')) return true;
  if (ts.isParameter(variable)) {
    const { parent: fn } = variable;
    const { parent: call } = fn;
    if (fn.parameters[0] !== variable || !ts.isCallExpression(call)) return false;
    // A call such as `map` also has the effects of its callback.
    const name = ts.isIdentifier(call.expression) ? call.expression.text : methodOf(call);
    return code.resolved(call)?.effects.transaction === true && RUNS_TRANSACTION.test(name);
  }
  const value = variable.initializer && unwrap(variable.initializer);
  const call = value !== undefined && ts.isAwaitExpression(value) ? value.expression : value;
  if (call === undefined || !ts.isCallExpression(call) || call.arguments.some(isFunctionNode)) return false;
  return OPENERS.test(methodOf(call)) && code.resolved(call)?.callee.kind === 'external';
}

/** Returns the expressions whose values a value may be, hold or wrap. */
function listParts(code: Code, node: ts.Node, path: readonly ts.CallExpression[]): readonly ts.Node[] {
  if (ts.isExpression(node) && unwrap(node) !== node) return [unwrap(node)];
  if (isFunctionNode(node)) return identifiersIn(node);
  if (ts.isObjectLiteralExpression(node)) return node.properties;
  if (ts.isArrayLiteralExpression(node)) return node.elements;
  if (ts.isPropertyAssignment(node)) return [node.initializer];
  if (ts.isShorthandPropertyAssignment(node)) return [node.name];
  if (ts.isSpreadAssignment(node) || ts.isSpreadElement(node)) return [node.expression];
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse];
  if (ts.isBinaryExpression(node)) {
    const operator = node.operatorToken.getText();
    return operator === '&&' ? [node.right] : /^(?:\|\||\?\?)$/.test(operator) ? [node.left, node.right] : [];
  }
  if (ts.isPropertyAccessExpression(node)) return CARRYING_MEMBERS.test(node.name.text) ? [node.expression] : [];
  if (ts.isCallOrNewExpression(node)) return mayWrap(code, node) ? (node.arguments ?? []) : [];
  const variable = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  if (variable === null || ts.isBindingElement(variable)) return [];
  if (!ts.isParameter(variable)) return variable.initializer === undefined ? [] : [variable.initializer];
  const caller = path.find((each) => calleeFunctions(code, each).includes(variable.parent));
  const given = caller?.arguments[variable.parent.parameters.indexOf(variable)];
  return given === undefined || isFunctionNode(given) ? [] : [given];
}
