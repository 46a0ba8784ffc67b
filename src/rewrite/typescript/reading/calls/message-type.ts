/**
 * Finds the `type` option of a subscriber's inbox: the one type of message that the subscriber receives.
 *
 *     @EventPattern('order.placed')   // type: 'order.placed'
 */
import type { Subscriber } from '../../../../core/finding.js';
import { ts } from '../../../../core/typescript.js';
import { findIn, type FunctionNode } from '../../../../editing/ast.js';
import { propertyNameOf } from '../../../../editing/reachable.js';

/**
 * Returns the type of the messages that a subscriber gets: its one event pattern or routing key. Returns null for a
 * queue, a wildcard or a list, which stand for several types.
 */
export function findMessageType({ destination }: Subscriber, fn: FunctionNode): string | null {
  if (destination === null || !/^[\w.:/-]+$/.test(destination)) return null;
  const decorators = ts.canHaveDecorators(fn) ? (ts.getDecorators(fn) ?? []) : [];
  const [pattern, second] = decorators.flatMap(({ expression }) => patternOf(expression) ?? []);
  if (pattern === undefined || second !== undefined) return null;
  if (ts.isArrayLiteralExpression(pattern)) return null;
  return destination;
}

/** Returns the `x` of `@EventPattern(x)` or `@RabbitSubscribe({ routingKey: x })`. */
function patternOf(decorator: ts.Expression): ts.Node | undefined {
  if (!ts.isCallExpression(decorator)) return undefined;
  const name = decorator.expression.getText();
  if (name === 'EventPattern') return decorator.arguments[0];
  if (name !== 'RabbitSubscribe') return undefined;
  const key = findIn(decorator, (node) => propertyNameOf(node) === 'routingKey');
  return key !== undefined && ts.isPropertyAssignment(key) ? key.initializer : key;
}
