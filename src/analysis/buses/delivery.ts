import { oncePerObject } from '../../core/memo.js';
import { listenerFinder } from './destinations.js';
import type { CallNode, PublishEffect } from '../effects/effects.js';
import { actionsFor } from './actions.js';
import { mayBeOne } from './emitters.js';
import { noteDecoratedServices } from '../injection/decorated-services.js';
import { functionRef, type Machine, type Summary } from '../run/machine.js';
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
    return (asked.length > 0 ? asked : hearing(effect)).flatMap((listener) =>
      callOf(machine, effect, listener, run(listener)),
    );
  });
});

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
