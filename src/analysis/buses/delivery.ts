import { getOrMake, oncePerObject } from '../../core/memo.js';
import { listenerFinder } from './destinations.js';
import type { CallNode, PublishEffect } from '../effects/effects.js';
import { actionsFor } from './actions.js';
import { mayBeOne } from './emitters.js';
import { noteDecoratedServices } from '../injection/decorated-services.js';
import { functionRef, spanKey, type Machine, type Summary } from '../run/machine.js';
import { listenersOf, runListener, type Listener } from './subscribers.js';
import type { Deliver } from '../paths/around.js';

/**
 * How in-process buses bring events to their subscribers: by the name or class of the event. To be made when every function has
 * been run, as a subscriber may be a callback that some function hands over.
 */
export const deliveryOf = oncePerObject((machine: Machine): Deliver => {
  noteDecoratedServices(machine);
  const listenersFor = listenerFinder(listenersOf(machine));
  const run = oncePerObject((listener: Listener) => runListener(machine, listener));
  const hearing = ({ transport, destination, bus, emitter = [], span }: PublishEffect): readonly Listener[] => {
    if (transport !== 'in-process' || destination === null) return [];
    return listenersFor(destination).filter(
      (each) => each.bus === bus && mayBeOne(each.emitter, emitter) && machine.isTogether(span.file, each.value.file),
    );
  };
  return oncePerObject((effect: PublishEffect) => {
    const asked = actionsFor(machine, effect);
    const listeners = asked.length > 0 ? asked : hearing(effect);
    if (effect.transport === 'in-process') recordDelivery(machine, effect, listeners);
    return listeners.flatMap((listener) => callOf(machine, effect, listener, run(listener)));
  });
});

/** The rewrite has to know what else runs when an event is published. */
function recordDelivery(machine: Machine, { span, destination }: PublishEffect, listeners: readonly Listener[]): void {
  const deliveries = getOrMake(machine.deliveries, spanKey(span), () => []);
  if (deliveries.some((each) => each.destination === destination)) return;
  deliveries.push({
    destination,
    listeners: listeners.map(({ value, fact }) => functionRef(machine, value.file, fact)),
  });
}

function callOf(
  machine: Machine,
  effect: PublishEffect,
  { value, fact }: Listener,
  summary: Summary | null,
): CallNode[] {
  if (summary === null) return [];
  // What it writes and publishes is its own, whoever tells it: the function that subscribes it has long returned.
  const ref = functionRef(machine, value.file, fact);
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
