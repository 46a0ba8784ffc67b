import { ts } from '../../../../core/typescript.js';
import { unwrap } from '../../../../editing/ast.js';

/** Returns what a call runs, without a `capture` around it: `send` for `capture(storedCall('send'), send)(mail)`. */
export function getCallee({ expression }: ts.CallExpression): ts.Expression {
  const callee = unwrap(expression);
  const isCapture =
    ts.isCallExpression(callee) && ts.isIdentifier(callee.expression) && callee.expression.text === 'capture';
  const captured = isCapture && callee.arguments[1] !== undefined ? unwrap(callee.arguments[1]) : callee;
  return ts.isIdentifier(captured) ? captured : callee;
}

/** Returns the called name: `save` for both `repo.save()` and `save()`, or '' if the callee has no name. */
export function methodOf(call: ts.CallExpression): string {
  const callee = getCallee(call);
  if (ts.isPropertyAccessExpression(callee)) return callee.name.text;
  if (!ts.isIdentifier(callee)) return '';
  return callee.text;
}
