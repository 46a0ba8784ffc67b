import type { ExternalName, StackAdapter } from '../adapter.js';

const EMITTERS: readonly ExternalName[] = ['events:EventEmitter'];
const ITERATOR: ExternalName = 'events:EventIterator';

/**
 * Node's own EventEmitter, used as an in-process bus. `error` reports a failure to whoever holds the emitter.
 * @see https://nodejs.org/api/events.html
 */
const nodeEvents = {
  name: 'node-events',
  enablers: ['events'],
  aliases: {
    'events:default': 'events:EventEmitter',
    'events:*': 'events:EventEmitter',
    'stream:default': 'events:EventEmitter',
    'stream:*': 'events:EventEmitter',
    'stream:Stream': 'events:EventEmitter',
    'stream:EventEmitter': 'events:EventEmitter',
    'typed-emitter:default': 'events:EventEmitter',
    'typed-emitter:*': 'events:EventEmitter',
  },
  // `for await (const [order] of on(emitter, 'order.placed'))`
  types: { [ITERATOR]: { members: {} } },
  functions: { 'events:on': ITERATOR, 'events:EventEmitter.on': ITERATOR },
  madeFor: { 'events:on': [1], 'events:EventEmitter.on': [1] },
  effects: [
    {
      effect: 'publish',
      on: EMITTERS,
      call: ['emit'],
      bus: 'node-events',
      transport: 'in-process',
      destination: [0],
      message: 1,
      except: ['error', 'close', 'end', 'data', 'drain', 'ready'],
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: EMITTERS,
      call: ['on', 'once', 'addListener', 'prependListener'],
      bus: 'node-events',
      destination: [0],
      callback: [1],
    },
    { by: 'loop', on: [ITERATOR], bus: 'node-events' },
  ],
} satisfies StackAdapter;

export default nodeEvents;
