// Recognises a consumer that sends the message it received again, for a retry or to a dead-letter queue. That is not a new event.
import type { PublishRoute } from '../../../core/finding.js';
import { applies, type DisabledHeuristics } from '../../../core/heuristic.js';
import type { Expression } from '../../../ir/facts.js';
import type { CallNode, PublishEffect } from '../../domain/effects.js';
import type { Scope, Value } from '../../domain/values.js';
import { RETRY_NAME } from '../../heuristics/buses.js';
import { textOf } from '../../interpreter/arguments.js';
import type { Call } from '../../interpreter/calls.js';
import { definitionOf } from '../../interpreter/definitions.js';
import type { Frame } from '../../interpreter/state.js';

/** Whether `body` reads the body property (`bodyProperty`) of a parameter: `message.content`, `input.message.content`. */
export function isReceivedBody(scope: Scope, body: Expression, bodyProperty: string): boolean {
  if (body.kind !== 'member' || body.name !== bodyProperty) return false;
  let root = body.object;
  while (root.kind === 'member') root = root.object;
  return root.kind === 'name' && comesFromParameter(scope, root.name);
}

/** Whether a name is a parameter of an enclosing function, or is destructured from one: `({ message }) => …`. */
function comesFromParameter(scope: Scope, name: string): boolean {
  if (scope.parameters.has(name)) return true;
  if (scope.names.has(name)) return definitionOf(scope, name) === null;
  return scope.parent !== null && comesFromParameter(scope.parent, name);
}

/**
 * Whether the call sets a routing key or a type, which makes a received body a new event: `channel.publish('orders', 'order.rejected', message.content)`.
 * On the default exchange, `''`, the routing key is only a queue's name and does not count.
 */
export function isRenamed({ exchange, routingKey }: PublishRoute, call: Call): boolean {
  const newName =
    (exchange === '' ? null : routingKey) ?? textOf(call, [{ argument: call.args.length - 1, property: 'type' }]);
  return newName !== null;
}

/** Whether the function's name or the call's arguments suggest a retry or a dead letter. */
export function isNamedRetry({ home }: Frame, call: Call, disabled: DisabledHeuristics): boolean {
  return [home.name, ...call.args.flatMap(wordsOf)].some((word) =>
    applies(RETRY_NAME, word.replace(/([a-z\d])([A-Z])/g, '$1-$2').toLowerCase(), disabled),
  );
}

/** Returns the strings and property names in an argument, at any depth. */
function wordsOf(value: Value): readonly string[] {
  if (value.kind === 'string') return [value.value];
  return value.kind === 'object' ? [...value.fields].flatMap(([name, field]) => [name, ...wordsOf(field)]) : [];
}

const retries = new WeakMap<PublishEffect, PublishEffect>();

/** Reclassifies a publish as a retry if a helper forwards a received message and is called in a `catch`. */
export function classifyRetry(effect: PublishEffect, stack: readonly CallNode[]): PublishEffect {
  if (effect.isReceived !== true || effect.isRequest || !stack.some((call) => call.isCaught === true)) return effect;
  const retry = retries.get(effect) ?? { ...effect, isRequest: true, isRetry: true };
  retries.set(effect, retry);
  return retry;
}
