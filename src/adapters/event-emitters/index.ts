import type { EffectMatcher, ExternalName, StackAdapter, SubscriberMatcher } from '../adapter.js';

interface Emitter {
  readonly type: ExternalName;
  readonly bus: string;
  readonly emits?: readonly string[];
  readonly hears?: readonly string[];
  /** That of the classes that hear. */
  readonly method?: string;
}

/** Emitters that packages other than Node's own bring: `emit(name, event)` and `on(name, callback)`. */
const emitters: readonly Emitter[] = [
  { type: 'eventemitter3:EventEmitter', bus: 'eventemitter3' },
  { type: 'emittery:Emittery', bus: 'emittery', emits: ['emit', 'emitSerial'] },
  { type: 'mitt:Emitter', bus: 'mitt' },
  { type: 'nanoevents:Emitter', bus: 'nanoevents' },
  { type: 'strict-event-emitter:Emitter', bus: 'strict-event-emitter' },
  { type: 'tiny-typed-emitter:TypedEmitter', bus: 'tiny-typed-emitter' },
  { type: 'tseep:EventEmitter', bus: 'tseep' },
  {
    type: '@adonisjs/core:Emitter',
    bus: 'adonis-events',
    emits: ['emit', 'emitSerial'],
    hears: ['on', 'once', 'listen'],
    method: 'handle',
  },
  { type: 'egg:EventBus', bus: 'egg-events', hears: [] },
  { type: 'graphql-yoga:PubSub', bus: 'graphql-yoga', emits: ['publish'], hears: [] },
  { type: 'pubsub-js:*', bus: 'pubsub-js', emits: ['publish', 'publishSync'], hears: ['subscribe', 'subscribeOnce'] },
];

const HEARS = ['on', 'once', 'addListener'];

/**
 * In-process buses of packages that do what Node's EventEmitter does. Facts from their typings; for AdonisJS, https://docs.adonisjs.com/guides/digging-deeper/emitter: an event may be a class that extends `BaseEvent`.
 * @see https://github.com/primus/eventemitter3
 */
const eventEmitters = {
  name: 'event-emitters',
  enablers: [
    'eventemitter3',
    'emittery',
    'mitt',
    'nanoevents',
    'strict-event-emitter',
    'tiny-typed-emitter',
    'tseep',
    'graphql-yoga',
    '@graphql-yoga/subscription',
    'pubsub-js',
    'mqemitter',
    '@adonisjs/core',
    'egg',
    '@eggjs/tegg',
  ],
  paths: {
    '@adonisjs/core/services/emitter': '@adonisjs/core:emitter',
    '@ioc:Adonis/Core/Event': '@adonisjs/core:emitter',
  },
  exported: { '@adonisjs/core:emitter': '@adonisjs/core:Emitter' },
  aliases: {
    'eventemitter3:default': 'eventemitter3:EventEmitter',
    'eventemitter3:*': 'eventemitter3:EventEmitter',
    'emittery:default': 'emittery:Emittery',
    'emittery:*': 'emittery:Emittery',
    '@graphql-yoga/subscription:PubSub': 'graphql-yoga:PubSub',
    '@eggjs/tegg:EventBus': 'egg:EventBus',
    '@eggjs/tegg:ContextEventBus': 'egg:EventBus',
    'egg:ContextEventBus': 'egg:EventBus',
    '@eggjs/eventbus-decorator:EventBus': 'egg:EventBus',
  },
  functions: {
    'mitt:default': 'mitt:Emitter',
    'mitt:*': 'mitt:Emitter',
    'nanoevents:createNanoEvents': 'nanoevents:Emitter',
    'graphql-yoga:createPubSub': 'graphql-yoga:PubSub',
    '@graphql-yoga/subscription:createPubSub': 'graphql-yoga:PubSub',
    'mqemitter:default': 'mqemitter:MQEmitter',
    'mqemitter:*': 'mqemitter:MQEmitter',
  },
  effects: [
    ...emitters.map(({ type, bus, emits = ['emit'] }): EffectMatcher => ({
      effect: 'publish',
      on: [type],
      call: emits,
      bus,
      transport: 'in-process',
      destination: [0],
      message: 1,
      except: ['error'],
    })),
    {
      effect: 'publish',
      on: ['@adonisjs/core:BaseEvent'],
      call: ['dispatch'],
      bus: 'adonis-events',
      transport: 'in-process',
      destination: [],
      isOfClass: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: ['mqemitter:MQEmitter'],
      call: ['emit'],
      bus: 'mqemitter',
      transport: 'in-process',
      destination: [{ argument: 0, property: 'topic' }],
      message: { argument: 0, property: 'payload' },
    },
  ],
  subscribers: [
    ...(['egg', '@eggjs/tegg', '@eggjs/eventbus-decorator'] as const).map((module): SubscriberMatcher => ({
      by: 'decorator',
      decorator: `${module}:Event`,
      bus: 'egg-events',
      destination: [0],
      method: 'handle',
    })),
    ...emitters.map(({ type, bus, hears = HEARS, method }): SubscriberMatcher => ({
      by: 'call',
      on: [type],
      call: hears,
      bus,
      destination: [0],
      callback: [1],
      ...(method === undefined ? {} : { method }),
    })),
    { by: 'call', on: ['mqemitter:MQEmitter'], call: ['on'], bus: 'mqemitter', destination: [0], callback: [1] },
  ],
} satisfies StackAdapter;

export default eventEmitters;
