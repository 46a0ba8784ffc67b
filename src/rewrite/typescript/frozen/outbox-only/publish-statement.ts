import { ts } from '../../../../core/typescript.js';
import { callsIn, findIn, unwrap } from '../../../../editing/ast.js';
import { refuse } from '../../../engine/refusal.js';
import { isLogging } from '../../reading/calls/observing-calls.js';
import { describe } from '../../reading/code/steps.js';

/**
 * Returns the statement of a publish. Only `await`, `void`, `lastValueFrom(…)` and the like may be around the call: any
 * real use of its result is refused.
 */
export function publishStatement(call: ts.CallExpression): ts.ExpressionStatement {
  let node: ts.Expression = call;
  for (;;) {
    const { parent } = node;
    if (ts.isExpressionStatement(parent)) return parent;
    if (
      ts.isAwaitExpression(parent) ||
      ts.isVoidExpression(parent) ||
      ts.isParenthesizedExpression(parent) ||
      ts.isNonNullExpression(parent)
    ) {
      node = parent;
    } else if (
      ts.isCallExpression(parent) &&
      parent.arguments[0] === node &&
      parent.arguments.slice(1).every(isPlainConfig) &&
      /^(?:firstValueFrom|lastValueFrom)$/.test(parent.expression.getText())
    ) {
      node = parent;
    } else if (
      ts.isPropertyAccessExpression(parent) &&
      ts.isCallExpression(parent.parent) &&
      parent.parent.expression === parent &&
      ignoresResult(parent.parent, parent.name.text)
    ) {
      node = parent.parent;
    } else {
      refuse(
        'publish-result-used',
        `The result of ${describe(call)} is used, and an event in the outbox has none. Make the publish a statement of its own.`,
      );
    }
  }
}

/** Whether an argument is a plain configuration, such as the `{ defaultValue: null }` of `lastValueFrom`. */
function isPlainConfig(argument: ts.Expression): boolean {
  return (
    ts.isObjectLiteralExpression(argument) &&
    argument.properties.every(
      (property) =>
        ts.isPropertyAssignment(property) &&
        !ts.isCallExpression(unwrap(property.initializer)) &&
        !ts.isAwaitExpression(property.initializer),
    )
  );
}

/** Whether a chained call ignores the result: `.subscribe()`, `.toPromise()`, or a `.catch(…)` that only logs. */
function ignoresResult(chained: ts.CallExpression, member: string): boolean {
  if (member === 'toPromise' || (member === 'subscribe' && chained.arguments.length === 0)) return true;
  const [handler] = chained.arguments;
  if (member !== 'catch' || chained.arguments.length !== 1) return false;
  const isInlineFunction = handler !== undefined && (ts.isArrowFunction(handler) || ts.isFunctionExpression(handler));
  if (!isInlineFunction) return false;
  return callsIn(handler).every(isLogging) && findIn(handler, ts.isThrowStatement) === undefined;
}
