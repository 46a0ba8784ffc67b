/** Tells whether a job is added with the option `repeat`, which a wrapper may only pass on from its caller's options. */
import type { Publish } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, unwrap } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import type { Code } from '../reading/code/code.js';
import { endsOf, propertiesOf } from '../reading/values/origins.js';

/** Follows the options from the publish up to its handler, through the parameter that brings them. */
export function mayRepeat(code: Code, publish: Publish): boolean {
  let isNamed = false;
  let from: ts.ParameterDeclaration | undefined;
  for (const { span } of [publish, ...publish.path.toReversed()]) {
    const call = code.callAt(span);
    if (call === null || !ts.isCallExpression(call) || call.arguments.some(ts.isSpreadElement)) break;
    const options =
      from === undefined ? call.arguments.slice(1).at(-1) : call.arguments[from.parent.parameters.indexOf(from)];
    if (options === undefined) return from?.initializer !== undefined && from.initializer.getText() !== '{}' && isNamed;
    const passed = propertiesOf(code, options, 'repeat').map(findPassingParameter);
    if (passed.includes(undefined)) return true;
    isNamed ||= passed.length > 0;
    const sources = new Set([...passed, ...listOpenParts(code, options).map(findParameter)]);
    if (sources.size === 0) return false;
    [from] = sources;
    if (from === undefined || sources.size > 1 || from.parent !== enclosingFunction(call)) break;
  }
  return isNamed;
}

/** Returns the parameter `options` for `options.repeat`, or for `repeat ? { ...repeat, utc: true } : undefined` with `const { repeat } = options`. */
function findPassingParameter(written: ts.Node): ts.ParameterDeclaration | undefined {
  const value = ts.isExpression(written) ? unwrap(written) : written;
  if (ts.isConditionalExpression(value))
    return value.whenFalse.getText() === 'undefined' ? findPassingParameter(value.condition) : undefined;
  if (ts.isPropertyAccessExpression(value))
    return value.name.text === 'repeat' ? findParameter(value.expression) : undefined;
  const variable = ts.isIdentifier(value) ? findVariable(value, value.text) : null;
  if (variable === null || !ts.isBindingElement(variable) || variable.getText() !== 'repeat') return undefined;
  const owner = variable.parent.parent;
  if (ts.isParameter(owner)) return owner;
  return ts.isVariableDeclaration(owner) && owner.initializer !== undefined
    ? findParameter(owner.initializer)
    : undefined;
}

function findParameter(written: ts.Node): ts.ParameterDeclaration | undefined {
  const node = ts.isExpression(written) ? unwrap(written) : written;
  const variable = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  return variable !== null && ts.isParameter(variable) && variable.dotDotDotToken === undefined ? variable : undefined;
}

/** Returns the parts of an object whose properties its literals do not spell out. */
function listOpenParts(code: Code, node: ts.Node): readonly ts.Node[] {
  return endsOf(code, node).flatMap((end) =>
    ts.isObjectLiteralExpression(end)
      ? end.properties.flatMap((each) =>
          ts.isSpreadAssignment(each) && !isLiteralOrNone(each.expression) ? each.expression : [],
        )
      : end,
  );
}

function isLiteralOrNone(written: ts.Expression): boolean {
  const node = unwrap(written);
  if (ts.isConditionalExpression(node)) return isLiteralOrNone(node.whenTrue) && isLiteralOrNone(node.whenFalse);
  if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.AmpersandAmpersandToken)
    return isLiteralOrNone(node.right);
  return ts.isObjectLiteralExpression(node) && !/\brepeat\b|\.\.\./.test(node.getText());
}
