import type { ExternalName, StackAdapter } from '../adapter.js';

const EMITTERS: readonly ExternalName[] = ['eventemitter2:EventEmitter2'];

/**
 * EventEmitter2, by itself and through @nestjs/event-emitter: an in-process bus of named events.
 * @see https://docs.nestjs.com/techniques/events
 */
const nestEventEmitter = {
  name: 'nest-event-emitter',
  enablers: ['eventemitter2', '@nestjs/event-emitter'],
  aliases: {
    '@nestjs/event-emitter:EventEmitter2': 'eventemitter2:EventEmitter2',
    'eventemitter2:default': 'eventemitter2:EventEmitter2',
    'eventemitter2:EventEmitter': 'eventemitter2:EventEmitter2',
  },
  effects: [
    {
      effect: 'publish',
      on: EMITTERS,
      call: ['emit', 'emitAsync'],
      bus: 'eventemitter2',
      transport: 'in-process',
      destination: [0],
      message: 1,
    },
  ],
  subscribers: [
    { by: 'decorator', decorator: '@nestjs/event-emitter:OnEvent', bus: 'eventemitter2', destination: [0] },
    {
      by: 'call',
      on: EMITTERS,
      call: ['on', 'once', 'addListener', 'prependListener'],
      bus: 'eventemitter2',
      destination: [0],
      callback: [1],
    },
  ],
  entries: [{ decorator: '@nestjs/event-emitter:OnEvent', entry: 'subscriber' }],
} satisfies StackAdapter;

export default nestEventEmitter;
