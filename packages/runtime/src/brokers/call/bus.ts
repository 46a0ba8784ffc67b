// The generic bus for libraries that have none of their own. It stores a call's arguments, so the call can be repeated.

import { storeValue, valueWithId } from '../../message/body.js';
import type { Bus, StoredCallOptions } from '../shared/bus.js';
import { answerCallback, cannotStore, logFailure, toMessage } from '../shared/captured-message.js';
import { isObject, setField, snapshot } from '../../message/snapshot.js';
import { packArguments } from './arguments.js';
import { knownClasses } from './classes.js';
import { listDates } from './dates.js';

export interface CallShape {
  /** The path to the message inside its argument, such as `data` or `args.0`. False if the message must not get an id. */
  readonly idIn?: string | false;
  /** The client reports to a callback that ends the arguments. */
  readonly hasCallback?: boolean;
  /** What the call resolves to in a scope. */
  readonly result?: unknown;
}

/**
 * Returns a bus for a library that has none of its own. It stores the call's arguments, and recovery or the relay
 * replays the call. `name` is the route's destination, and ends with the method's name. `bodyAt` is the index of the
 * message among the arguments.
 */
export function callBus(name: string, bodyAt = 0, { idIn, hasCallback, result }: CallShape = {}): Bus {
  return {
    transport: 'call',
    read(call, newId) {
      const args = hasCallback === true ? answerCallback(call.args) : call.args;
      if (args.some((each) => typeof each === 'function')) throw cannotStore(`an argument of '${name}' is a function`);
      const id = newId();
      const body = idIn === false ? snapshot(args[bodyAt]) : withIdAt(args[bodyAt], idIn?.split('.') ?? [], id);
      const others = snapshot(args.map((each, at) => (at === bodyAt ? null : each)));
      // The first string usually names the event, by which the scope chooses among the routes of one client.
      const event = others.find((each) => typeof each === 'string' && /^[ -~]{1,255}$/.test(each));
      const stored = storeValue(body);
      const dates = listDates(body);
      const message = toMessage(id, stored, {
        destination: name,
        name: event,
        options: { args: others, bodyAt, hasCallback, dates: dates.length > 0 ? dates : undefined },
      });
      const sent = others.map((each, at) => (at === bodyAt ? body : each));
      return {
        messages: [message],
        args: hasCallback === true ? [...sent, logFailure] : sent,
        result: Promise.resolve(result),
      };
    },
  };
}

/**
 * Returns a bus for a function of your own that publishes. It stores all arguments, with their classes, and
 * recovery or the relay calls the function again. A captured send inside it carries the row's id, and decides whether
 * the row is sent. `name` is the route's destination, and ends with the function's name.
 *
 * An instance is restored with its fields, without its constructor. A function, an instance with `#fields`, and a populated
 * or unsaved document of Mongoose cannot be stored: that is logged, and the call runs without a row.
 */
export function storedCall(name: string, options: StoredCallOptions = {}): Bus {
  return {
    transport: 'call',
    storedCall: { name, options },
    read({ args }, newId) {
      const body = storeValue({ args: packArguments(name, args) });
      const message = toMessage(newId(), body, { destination: name, options: { storedCall: options } });
      return { messages: [message], args, result: Promise.resolve() };
    },
  };
}

/**
 * Names classes whose instances are passed to stored calls, so that a restarted process can restore them:
 * `storedClasses(() => [OrderPlaced])`. A class that a loaded CommonJS module exports is found without it.
 * If a class is missing or its source has changed, or if two match, the replay fails and the function is not called.
 */
export function storedClasses(list: () => readonly unknown[]): void {
  knownClasses.lists.push(list);
}

function withIdAt(value: unknown, [field, ...rest]: readonly string[], id: string): unknown {
  if (field === undefined) return valueWithId(value, id);
  const copy = snapshot(value);
  if (isObject(copy) && copy[field] !== undefined) setField(copy, field, withIdAt(copy[field], rest, id));
  return copy;
}
