import type { Bus } from '../capture.js';
import { storeValue, valueWithId } from './body.js';
import { cannotStore, toMessage } from './message.js';
import { snapshot } from './snapshot.js';

/**
 * A publish through a package that has no bus of its own here. The row holds the call's arguments, and the relay repeats
 * the call. `name` is the route's destination and ends with the method; `bodyAt` is the position of the message.
 */
export function callBus(name: string, bodyAt = 0): Bus {
  return {
    transport: 'call',
    read({ args }, newId) {
      if (args.some((each) => typeof each === 'function')) throw cannotStore(`an argument of '${name}' is a function`);
      const id = newId();
      const body = valueWithId(args[bodyAt], id);
      const others = snapshot(args.map((each, at) => (at === bodyAt ? null : each)));
      const message = toMessage(id, storeValue(body), { destination: name, options: { args: others, bodyAt } });
      return { messages: [message], args: others.map((each, at) => (at === bodyAt ? body : each)), result: Promise.resolve() };
    },
  };
}
