/** Tells whether a job is added with the option `repeat`, which a wrapper may only pass on from its caller. */
import type { Publish } from '../../../core/finding.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, unwrap } from '../../../editing/ast.js';
import type { Code } from '../reading/code/code.js';
import { endsOf, originOf, propertiesOf } from '../reading/values/origins.js';

/** Follows the options, which are each call's last argument, from the publish up to its handler. */
export function mayRepeat(code: Code, publish: Publish): boolean {
  let isNamed = false;
  let inner: ts.CallExpression | undefined;
  for (const { span } of [publish, ...publish.path.toReversed()]) {
    const call = code.callAt(span);
    if (call === null || !ts.isCallExpression(call)) break;
    const optionsAt = inner === undefined ? 1 : (enclosingFunction(inner)?.parameters.length ?? 0) - 1;
    const options = call.arguments.slice(optionsAt).at(-1);
    if (options === undefined) return false;
    const values = propertiesOf(code, options, 'repeat');
    if (!values.every((value) => isPassedOn(code, value))) return true;
    if (values.length === 0 && isSpelledOut(code, options)) return false;
    isNamed ||= values.length > 0;
    inner = call;
  }
  return isNamed;
}

/** True for `options.repeat` and `repeat ? { ...repeat, utc: true } : undefined`, where that comes from a parameter. */
function isPassedOn(code: Code, written: ts.Node): boolean {
  const value = ts.isExpression(written) ? unwrap(written) : written;
  if (ts.isConditionalExpression(value))
    return value.whenFalse.getText() === 'undefined' && isPassedOn(code, value.condition);
  if (ts.isBinaryExpression(value))
    return value.operatorToken.kind === ts.SyntaxKind.AmpersandAmpersandToken && isPassedOn(code, value.left);
  const name = ts.isPropertyAccessExpression(value) ? value.name : value;
  return (
    name.getText() === 'repeat' &&
    !originOf(code, value).isComplete &&
    !endsOf(code, value).some(ts.isObjectLiteralExpression)
  );
}

/** Whether all properties of an object are in its literals. */
function isSpelledOut(code: Code, node: ts.Node): boolean {
  return endsOf(code, node).every(
    (end) =>
      ts.isObjectLiteralExpression(end) &&
      end.properties.every((each) => !ts.isSpreadAssignment(each) || isLiteralOrNone(each.expression)),
  );
}

function isLiteralOrNone(written: ts.Expression): boolean {
  const node = unwrap(written);
  if (ts.isConditionalExpression(node)) return isLiteralOrNone(node.whenTrue) && isLiteralOrNone(node.whenFalse);
  if (ts.isBinaryExpression(node) && node.operatorToken.kind === ts.SyntaxKind.AmpersandAmpersandToken)
    return isLiteralOrNone(node.right);
  return ts.isObjectLiteralExpression(node) && !/\brepeat\b|\.\.\./.test(node.getText());
}
