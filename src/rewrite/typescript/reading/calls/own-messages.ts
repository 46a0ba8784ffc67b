/**
 * Tells a publisher that is given its message from one that makes its own:
 *
 *     function publish(event) { return client.send(JSON.stringify(event)); }
 *     function reportReturn(loanId) { return client.send({ name: 'returned', key: loanId }); }
 *
 * Only the first can pass on a field that is added to its argument.
 */
import { ts } from '../../../../core/typescript.js';
import { isFunctionNode, unwrap } from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import type { Code } from '../code/code.js';
import { calleeFunctions, keyOf } from '../values/origins.js';
import { isLogging } from './observing-calls.js';

const NAME_OF_ID = /(?:^|[._])(?:ids?|uuid)$|[a-z](?:Ids?|IDs?|Uuid)$/;
const SCALAR_TYPE = /^(?:string|number|bigint|boolean|(?:\w+\.)*ObjectId)(?:\[\])?$/;
/** The properties in which clients take a message. */
const BODY =
  /^(?:(?:message)?body|data|payload|messages?|value|variables|events?|args|input|detail|content|properties)$/i;

/** True if a call of the project's function passes it no object that it hands on as its message. */
export function makesOwnMessage(code: Code, call: ts.CallExpression): boolean {
  const [fn] = calleeFunctions(code, call).filter(isFunctionNode);
  if (fn === undefined || fn.parameters.some(({ dotDotDotToken }) => dotDotDotToken !== undefined)) return false;
  return !fn.parameters.some((parameter, at) => {
    const given = call.arguments[at];
    return given !== undefined && mayBeObject(parameter, unwrap(given)) && isHandedOn(parameter);
  });
}

function mayBeObject({ name, type }: ts.ParameterDeclaration, given: ts.Expression): boolean {
  if (ts.isObjectLiteralExpression(given)) return true;
  const isScalar =
    ts.isLiteralExpression(given) ||
    ts.isTemplateExpression(given) ||
    /^(?:String|Number)\(|\.toString\(\)$/.test(given.getText()) ||
    SCALAR_TYPE.test(type?.getText() ?? '');
  return !isScalar && ![name, given].some((each) => NAME_OF_ID.test(each.getText()));
}

function isHandedOn(parameter: ts.ParameterDeclaration): boolean {
  const { name, parent: fn } = parameter;
  if (!ts.isIdentifier(name)) return name.elements.some((each) => ts.isBindingElement(each) && each.dotDotDotToken);
  return identifiersIn(fn).some(
    (use) => use !== name && use.text === name.text && findVariable(use, use.text) === parameter && isTakenWhole(use),
  );
}

function isTakenWhole(value: ts.Node): boolean {
  const { parent } = value;
  if (ts.isExpression(parent) && unwrap(parent) !== parent) return isTakenWhole(parent);
  if (ts.isPropertyAssignment(parent) || ts.isShorthandPropertyAssignment(parent)) return BODY.test(keyOf(parent));
  if (ts.isCallExpression(parent))
    return !isLogging(parent) && !/^(?:String|Number)$/.test(parent.expression.getText());
  if (ts.isVariableDeclaration(parent)) return ts.isIdentifier(parent.name);
  if (ts.isBinaryExpression(parent)) return /^(?:=|\?\?|\|\|)$/.test(parent.operatorToken.getText());
  if (ts.isConditionalExpression(parent)) return parent.condition !== value;
  return ts.isSpreadAssignment(parent) || ts.isArrayLiteralExpression(parent) || ts.isNewExpression(parent);
}
