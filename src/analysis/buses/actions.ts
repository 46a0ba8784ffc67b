import type { PublishEffect, WriteEffect } from '../effects/effects.js';
import type { StoredBy } from '../paths/around.js';
import { commonFolders } from '../program/path-endings.js';
import type { Machine, ServiceAction } from '../run/machine.js';
import { NO_TRANSACTION } from '../values/values.js';
import type { Listener } from './subscribers.js';

/** A service may be asked for one of its versions: `v2.orders.create`. */
const VERSION = /^v\d+\./;

const heard = new WeakMap<ServiceAction, Listener>();

/** The functions of services that answer a request, `ctx.call('orders.place')`: whoever asks waits for what they do. */
export function actionsFor(machine: Machine, effect: PublishEffect): readonly Listener[] {
  return nearest(machine, effect).flatMap((action) => {
    const { does } = action;
    if (!('kind' in does)) return [];
    const known = heard.get(action) ?? {
      value: does,
      fact: machine.program.functionFact(does.file, does.id),
      name: '',
      bus: effect.bus,
      destination: effect.destination,
      emitter: [],
    };
    heard.set(action, known);
    return [known];
  });
}

/** Finds what a library stores when a service is asked for it. */
export function storedBy(machine: Machine): StoredBy {
  const known = new Map<PublishEffect, WriteEffect | null>();
  return (effect) => {
    if (machine.actions.size === 0) return null;
    let write = known.get(effect);
    if (write === undefined) known.set(effect, (write = writeOf(effect, nearest(machine, effect))));
    return write;
  };
}

function writeOf(
  { span, line, awaited, destination }: PublishEffect,
  actions: readonly ServiceAction[],
): WriteEffect | null {
  const [does] = actions.flatMap((action) => ('kind' in action.does ? [] : [action.does]));
  const operation = (destination ?? '').split('.').at(-1) ?? '';
  return does === undefined
    ? null
    : {
        kind: 'write',
        span,
        line,
        awaited,
        ...does,
        operation,
        receiver: null,
        transaction: NO_TRANSACTION,
        isHandedIn: false,
      };
}

/** Of several services with one name, those that are nearest. */
function nearest(
  { actions }: Machine,
  { isRequest, transport, destination, span }: PublishEffect,
): readonly ServiceAction[] {
  const all =
    isRequest && transport === 'broker' && destination !== null
      ? (actions.get(destination.replace(VERSION, '')) ?? [])
      : [];
  const most = Math.max(...all.map(({ file }) => commonFolders(file, span.file)));
  return all.filter(({ file }) => commonFolders(file, span.file) === most);
}
