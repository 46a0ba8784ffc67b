import type { Node } from '../../domain/effects.js';
import type { Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';
import { invoke } from '../../interpreter/invoke.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { collect } from '../../interpreter/steps.js';
import { shortName } from '../../../ir/php.js';
import { spanKey, spanOf } from '../../symbols/keys.js';
import { busState } from '../bus/state.js';
import type { Listener } from './listeners.js';

/** A message or event, and the listeners that receive it in the same process. `isGuess`: it is not certain that they do. */
export interface Delivery {
  readonly bus: string;
  /** The message's class, or the event's name. */
  readonly subject: string;
  readonly message: Value;
  readonly listeners: readonly Listener[];
  readonly isGuess: boolean;
  readonly isTransactional?: boolean;
}

/** Calls listeners one after another, as a synchronous bus does, and returns their effects. */
export function deliver(
  state: InterpreterState,
  frame: Frame,
  { bus, subject, message, listeners, isGuess, isTransactional = false }: Delivery,
  call: Call,
): readonly Node[] {
  const listenerCall: Call = {
    ...call,
    args: [message],
    fact: { ...call.fact, args: call.fact.args.slice(0, 1), argumentNames: undefined },
  };
  const refs: ReturnType<typeof invoke>['ref'][] = [];
  const nodes = collect(frame, () => {
    for (const { value } of listeners) refs.push(invoke(state, frame, value, listenerCall, isGuess).ref);
  });
  const known = busState(state).deliveries.getOrInsertComputed(spanKey(spanOf(frame.file, call.fact)), () => []);
  const destination = shortName(subject);
  const earlier = known.find((each) => each.destination === destination);
  if (earlier === undefined) known.push({ destination, listeners: refs, isTransactional });
  // One call may dispatch on several buses.
  else if (!isTransactional) known[known.indexOf(earlier)] = { ...earlier, isTransactional };
  return nodes.map((node) => (node.kind === 'call' ? { ...node, bus } : node));
}

/** Adds a choice between alternative lists of effects. Empty ones count as one, and a single alternative is added directly. */
export function pushOneOf(frame: Frame, arms: readonly (readonly Node[])[]): void {
  const distinct = [...arms.filter((arm) => arm.length > 0), ...(arms.some((arm) => arm.length === 0) ? [[]] : [])];
  frame.nodes.push(...(distinct.length > 1 ? [{ kind: 'choice', arms: distinct } as const] : (distinct[0] ?? [])));
}
