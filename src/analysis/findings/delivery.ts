import { oncePerObject } from '../../core/memo.js';
import { listenerFinder } from '../domain/destinations.js';
import type { CallNode, PublishEffect } from '../domain/effects.js';
import { functionRef, type InterpreterState, type Summary } from '../interpreter/state.js';
import { mayBeSameEmitter } from '../models/bus/emitters.js';
import { busState } from '../models/bus/state.js';
import { noteDecoratedServices } from '../models/injection/decorated-services.js';
import type { Deliver } from '../paths/around.js';
import { spanKey } from '../symbols/keys.js';
import { actionsFor } from './actions.js';
import { listenersOf, runListener, type Listener } from './subscribers.js';

/**
 * How in-process buses bring events to their subscribers: by the name or class of the event. To be made when every function has
 * been run, as a subscriber may be a callback that some function hands over.
 */
export const deliveryOf = oncePerObject((state: InterpreterState): Deliver => {
  noteDecoratedServices(state);
  const listenersFor = listenerFinder(listenersOf(state));
  const run = oncePerObject((listener: Listener) => runListener(state, listener));
  const hearing = ({ transport, destination, bus, emitter = [], span }: PublishEffect): readonly Listener[] => {
    if (transport !== 'in-process' || destination === null) return [];
    return listenersFor(destination).filter(
      (each) =>
        each.bus === bus && mayBeSameEmitter(each.emitter, emitter) && state.isTogether(span.file, each.value.file),
    );
  };
  return oncePerObject((effect: PublishEffect) => {
    const asked = actionsFor(state, effect);
    const listeners = asked.length > 0 ? asked : hearing(effect);
    if (effect.transport === 'in-process') recordDelivery(state, effect, listeners);
    return listeners.flatMap((listener) => callOf(state, effect, listener, run(listener)));
  });
});

/** The rewrite has to know what else runs when an event is published. */
function recordDelivery(
  state: InterpreterState,
  { span, destination }: PublishEffect,
  listeners: readonly Listener[],
): void {
  const deliveries = busState(state).deliveries.getOrInsertComputed(spanKey(span), () => []);
  if (deliveries.some((each) => each.destination === destination)) return;
  deliveries.push({
    destination,
    listeners: listeners.map(({ value, fact }) => functionRef(state, value.file, fact)),
  });
}

function callOf(
  state: InterpreterState,
  effect: PublishEffect,
  { value, fact }: Listener,
  summary: Summary | null,
): CallNode[] {
  if (summary === null) return [];
  // What it writes and publishes is its own, whoever tells it: the function that subscribes it has long returned.
  const ref = functionRef(state, value.file, fact);
  return [
    {
      kind: 'call',
      span: effect.span,
      line: effect.line,
      caller: effect.publisher,
      callee: ref,
      home: ref,
      detached: !effect.isRequest,
      body: summary.nodes,
      isGuess: false,
      bus: effect.bus,
      args: effect.message === null ? [] : [{ span: effect.message.span, parameter: effect.messageParameter }],
    },
  ];
}
