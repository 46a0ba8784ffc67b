import type { Expression } from '../../../ir/facts.js';
import type { ExternalValue, Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { pushPublish } from './publishes.js';

/** An argument's value, and its expression if that is at the call site. */
interface Argument {
  readonly value: Value;
  readonly expression: Expression | null;
}

/** Adds the publishes of a call that takes command names: `redis.call('PUBLISH', channel, text)`, `redis.multi([['publish', channel, text]])`. */
export function pushNamedCommands(state: InterpreterState, frame: Frame, receiver: ExternalValue, call: Call): void {
  const type = `${receiver.module}:${receiver.type}`;
  // `spelled` lists the methods that take command names.
  if (state.catalog.type(type)?.spelled?.includes(call.method as string) !== true) return;
  for (const [name, ...parts] of commandsIn(
    call.args.map((value, index) => ({ value, expression: call.fact.args[index] ?? null })),
  )) {
    const method = name?.value.kind === 'string' ? name.value.value.toLowerCase() : '';
    const matcher = state.catalog.effect(type, method)?.matcher;
    if (matcher === undefined || !('bus' in matcher)) continue;
    const { start, end } = name?.expression ?? call.fact;
    const args = parts.map(({ expression }) => expression ?? { kind: 'other' as const, parts: [], start, end });
    pushPublish(state, frame, matcher, receiver, {
      ...call,
      method,
      args: parts.map(({ value }) => value),
      fact: { ...call.fact, args },
    });
  }
}

/** Splits arguments into commands, name first. Accepts `'publish', a, b`, `['publish', a, b]` and a list of such lists. */
function commandsIn(parts: readonly Argument[]): readonly (readonly Argument[])[] {
  const [first, second, ...others] = parts;
  if (first === undefined) return [];
  if (first.value.kind === 'string')
    return [second?.value.kind === 'array' && others.length === 0 ? [first, ...itemsOf(second)] : parts];
  const items = itemsOf(first);
  return items[0]?.value.kind === 'string'
    ? [items]
    : items.map(itemsOf).filter(([name]) => name?.value.kind === 'string');
}

function itemsOf({ value, expression }: Argument): readonly Argument[] {
  if (value.kind !== 'array') return [];
  const items =
    expression?.kind === 'array' && expression.items.every(({ kind }) => kind !== 'spread') ? expression.items : [];
  return value.items.map((item, index) => ({ value: item, expression: items[index] ?? null }));
}
