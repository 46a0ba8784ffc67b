/**
 * Finds the `expiration` of a message for RabbitMQ. A queue may delay its messages by letting them expire, and recovery
 * sends none whose lifetime has ended in the outbox. So an outage must not be hidden from the code that publishes one.
 */
import { ts } from '../../../core/typescript.js';
import { callsIn, unwrap } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import type { Code } from '../reading/code/code.js';
import { levelsOf, type PublishStep } from '../reading/code/steps.js';
import { moduleOf } from './expected-messages.js';

const AMQP_CLIENT = /^(?:amqplib|amqp-connection-manager|@golevelup\/nestjs-rabbitmq)\b/;

/** Returns the option, if the publish may have it. */
export function findExpiration(code: Code, step: PublishStep): ts.Node | undefined {
  return listOptions(code, step)
    .flatMap((options) => listProperties(options))
    .find(({ name }) => name !== undefined && /^['"]?expiration['"]?$/.test(name.getText()));
}

function listOptions(code: Code, step: PublishStep): readonly ts.Expression[] {
  const module = moduleOf(code, step.call);
  if (module.startsWith('@nestjs/microservices')) {
    const calls = levelsOf(step).flatMap(({ frame }) => callsIn(frame.fn));
    return calls
      .filter(({ expression }) => expression.getText().endsWith('.setOptions'))
      .flatMap((call) => call.arguments);
  }
  const options = step.call.arguments[step.method === 'publish' ? 3 : 2];
  if (options === undefined || !AMQP_CLIENT.test(module)) return [];
  if (!takesParameter(options)) return [options];
  // A publisher passes on the options of its caller, which follow the message.
  const callers = levelsOf(step).flatMap(({ node }) => (ts.isCallExpression(node) && node !== step.node ? node : []));
  return [options, ...callers.flatMap((call) => call.arguments.slice(1).slice(-1))];
}

function takesParameter(options: ts.Expression): boolean {
  const value = unwrap(options);
  if (ts.isObjectLiteralExpression(value))
    return value.properties.some((each) => ts.isSpreadAssignment(each) && takesParameter(each.expression));
  return !ts.isIdentifier(value) || findInitializer(value) === undefined;
}

/** Follows constants, spreads and conditions. */
function listProperties(expression: ts.Expression, seen = new Set<ts.Node>()): readonly ts.ObjectLiteralElementLike[] {
  const value = unwrap(expression);
  if (seen.has(value)) return [];
  seen.add(value);
  const follow = (...parts: readonly (ts.Expression | undefined)[]): readonly ts.ObjectLiteralElementLike[] =>
    parts.flatMap((part) => (part === undefined ? [] : listProperties(part, seen)));
  if (ts.isIdentifier(value)) return follow(findInitializer(value));
  if (ts.isConditionalExpression(value)) return follow(value.whenTrue, value.whenFalse);
  if (ts.isBinaryExpression(value)) return follow(value.left, value.right);
  if (!ts.isObjectLiteralExpression(value)) return [];
  return value.properties.flatMap((each) => (ts.isSpreadAssignment(each) ? follow(each.expression) : each));
}

function findInitializer(name: ts.Identifier): ts.Expression | undefined {
  const variable = findVariable(name, name.text);
  return variable !== null && ts.isVariableDeclaration(variable) ? variable.initializer : undefined;
}
