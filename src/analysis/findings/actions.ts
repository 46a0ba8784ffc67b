import { commonFolders } from '../../ir/modules.js';
import type { PublishEffect, WriteEffect } from '../domain/effects.js';
import { NO_TRANSACTION } from '../domain/values.js';
import type { InterpreterState } from '../interpreter/state.js';
import { busState, type ServiceAction } from '../models/bus/state.js';
import type { StoredBy } from '../paths/around.js';
import type { Listener } from './subscribers.js';

/** A service may be asked for one of its versions: `v2.orders.create`. */
const VERSION = /^v\d+\./;

const heard = new WeakMap<ServiceAction, Listener>();

/** The functions of services that answer a request, `ctx.call('orders.place')`: whoever asks waits for what they do. */
export function actionsFor(state: InterpreterState, effect: PublishEffect): readonly Listener[] {
  return nearest(state, effect).flatMap((action) => {
    const { implementation } = action;
    if (!('kind' in implementation)) return [];
    const known = heard.get(action) ?? {
      value: implementation,
      fact: state.program.functionFact(implementation.file, implementation.id),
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
export function storedBy(state: InterpreterState): StoredBy {
  const known = new Map<PublishEffect, WriteEffect | null>();
  return (effect) => {
    if (busState(state).actions.size === 0) return null;
    let write = known.get(effect);
    if (write === undefined) known.set(effect, (write = writeOf(effect, nearest(state, effect))));
    return write;
  };
}

function writeOf(
  { span, line, awaited, destination }: PublishEffect,
  actions: readonly ServiceAction[],
): WriteEffect | null {
  const [does] = actions.flatMap((action) => ('kind' in action.implementation ? [] : [action.implementation]));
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
  state: InterpreterState,
  { isRequest, transport, destination, span }: PublishEffect,
): readonly ServiceAction[] {
  const { actions } = busState(state);
  const all =
    isRequest && transport === 'broker' && destination !== null
      ? (actions.get(destination.replace(VERSION, '')) ?? [])
      : [];
  const most = Math.max(...all.map(({ file }) => commonFolders(file, span.file)));
  return all.filter(({ file }) => commonFolders(file, span.file) === most);
}
