import type { ExternalName, StackAdapter } from '../adapter.js';

const [SERVICE, CONTEXT, BROKER] = ['moleculer:Service', 'moleculer:Context', 'moleculer:ServiceBroker'] as const;
const DECORATORS = ['moleculer-decorators', '@ourparentcenter/moleculer-decorators-extended'] as const;
const LIFECYCLE = [
  'created',
  'merged',
  'started',
  'stopped',
  'afterConnected',
  'entityCreated',
  'entityUpdated',
  'entityRemoved',
  'dependencies',
  'metadata',
  'settings',
  'version',
  'hooks',
  'channels',
  'adapter',
  'model',
  'collection',
];

/** The actions of moleculer-db (`src/index.js`) and @moleculer/database (`src/actions.js`) that write, and those that moleculer-db-adapter-mongoose-action names after the methods of Mongoose. */
const STORES: Readonly<Record<ExternalName, readonly string[]>> = {
  'moleculer-db:*': ['create', 'insert', 'update', 'remove'],
  'moleculer-db:default': ['create', 'insert', 'update', 'remove'],
  '@moleculer/database:Actions': ['create', 'createMany', 'update', 'replace', 'remove'],
  'moleculer-db-adapter-mongoose-action:Actions': [
    'create',
    'update',
    'updateOne',
    'updateMany',
    'findOneAndUpdate',
    'delete',
    'deleteMany',
  ],
};

/**
 * Moleculer 0.13 and 0.14 (`index.d.ts`): services are objects, by their shape; events and broadcasts (`call` waits for a reply), @moleculer/channels.
 * @see https://moleculer.services/docs/0.14/services
 */
const moleculer = {
  name: 'moleculer',
  enablers: ['moleculer', '@moleculer/channels'],
  types: {
    [CONTEXT]: { members: { broker: BROKER, service: SERVICE, params: 'data', meta: 'data', locals: 'data' } },
    [SERVICE]: {
      members: {
        broker: BROKER,
        adapter: 'moleculer-db:Adapter',
        'getAdapter()': 'moleculer-db:Adapter',
        'getContext()': CONTEXT,
        settings: 'data',
        schema: 'data',
        logger: 'data',
        metadata: 'data',
        Promise: 'data',
      },
      isOpen: true,
    },
    [BROKER]: { members: { logger: 'data', cacher: 'data' } },
  },
  aliases: {
    'moleculer:default.ServiceBroker': BROKER,
    'moleculer:default.Service': SERVICE,
    'moleculer:default.Context': CONTEXT,
  },
  effects: [
    {
      effect: 'publish',
      on: [BROKER, CONTEXT],
      call: ['broadcast'],
      bus: 'moleculer',
      transport: 'broker',
      isFleeting: true,
      notKeptBy: 'a broadcast of Moleculer',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: [BROKER, CONTEXT],
      call: ['emit', 'sendToChannel'],
      bus: 'moleculer',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'request',
      isCall: true,
      on: [BROKER, CONTEXT],
      call: ['call', 'mcall'],
      bus: 'moleculer',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
  ],
  services: [
    {
      packages: ['moleculer', 'moleculer-db', '@moleculer/database', 'moleculer-web'],
      self: SERVICE,
      properties: ['name', 'mixins', 'actions', 'methods', 'events', ...LIFECYCLE],
      methods: 'methods',
      mixins: 'mixins',
      groups: {
        actions: { gives: [CONTEXT] },
        events: { gives: [CONTEXT], subscribes: 'moleculer' },
        channels: { gives: [CONTEXT], subscribes: 'moleculer' },
        hooks: { gives: [CONTEXT] },
      },
      callable: 'actions',
      hooks: { property: 'hooks', before: 'before', after: 'after' },
      stores: { on: 'moleculer:Actions', names: STORES },
      decorated: {
        service: DECORATORS.map((module): ExternalName => `${module}:Service`),
        action: DECORATORS.map((module): ExternalName => `${module}:Action`),
      },
      kept: ['adapter'],
      afterWrite: {
        orm: 'moleculer-db',
        names: ['entityCreated', 'entityUpdated', 'entityRemoved'],
        gives: [null, CONTEXT],
      },
    },
  ],
} satisfies StackAdapter;

export default moleculer;
