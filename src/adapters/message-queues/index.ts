import type { ExternalName, StackAdapter } from '../adapter.js';

const [CLIENT, TASK] = ['celery-node:Client', 'celery-node:Task'] as const;
const NOTIFY = "PostgreSQL's NOTIFY";
const LISTEN = 'pg-listen:Subscriber';
const PUBSUB: ExternalName = 'pg-pubsub:PGPubsub';

/**
 * Clients that are the only ones of their kind: of NSQ, of Celery, of cote's sockets, and of `NOTIFY` by a connection of its own. Facts from `@types/nsqjs`, and from the typings and READMEs of
 * `celery-node`, `cote`, `pg-listen` and `pg-pubsub`.
 * @see https://github.com/dudleycarr/nsqjs#writer
 */
const messageQueues = {
  name: 'message-queues',
  enablers: ['nsqjs', 'celery-node', 'cote', 'pg-listen', 'pg-pubsub'],
  types: {
    [CLIENT]: { members: { 'createTask()': TASK }, targetOf: ['createTask'] },
    [LISTEN]: { members: { notifications: 'pg-listen:Notifications' } },
  },
  aliases: {
    'pg-pubsub:default': PUBSUB,
    'pg-pubsub:*': PUBSUB,
    'cote:TimeBalancedRequester': 'cote:Requester',
    'cote:PendingBalancedRequester': 'cote:Requester',
  },
  functions: {
    'celery-node:createClient': CLIENT,
    'celery-node:createWorker': 'celery-node:Worker',
    'pg-listen:default': LISTEN,
    'pg-listen:*': LISTEN,
  },
  // An address names no task.
  madeFor: { 'nsqjs:Reader': [0], 'celery-node:createClient': [], 'celery-node:createWorker': [] },
  effects: [
    {
      effect: 'publish',
      on: ['nsqjs:Writer'],
      call: ['publish', 'deferPublish'],
      bus: 'nsq',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: [CLIENT],
      call: ['sendTask'],
      bus: 'celery',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: [TASK],
      call: ['delay', 'applyAsync'],
      bus: 'celery',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: ['cote:Publisher'],
      call: ['publish'],
      notKeptBy: 'a publisher of cote',
      bus: 'cote',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'request',
      on: ['cote:Requester'],
      call: ['send'],
      bus: 'cote',
      transport: 'broker',
      destination: [{ argument: 0, property: 'type' }],
      asks: 1,
      message: 0,
    },
    {
      effect: 'publish',
      on: [LISTEN],
      call: ['notify'],
      notKeptBy: NOTIFY,
      bus: 'postgres-notify',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: [PUBSUB],
      call: ['publish'],
      notKeptBy: NOTIFY,
      bus: 'postgres-notify',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
  ],
  subscribers: [
    { by: 'call', on: ['nsqjs:Reader'], call: ['on'], events: ['message'], bus: 'nsq', destination: [], callback: [1] },
    { by: 'call', on: ['celery-node:Worker'], call: ['register'], bus: 'celery', destination: [0], callback: [1] },
    {
      by: 'call',
      on: ['cote:Subscriber', 'cote:Responder'],
      call: ['on'],
      bus: 'cote',
      destination: [0],
      callback: [1],
    },
    {
      by: 'call',
      on: ['pg-listen:Notifications'],
      call: ['on'],
      bus: 'postgres-notify',
      destination: [0],
      callback: [1],
    },
    { by: 'call', on: [PUBSUB], call: ['addChannel', 'on'], bus: 'postgres-notify', destination: [0], callback: [1] },
  ],
} satisfies StackAdapter;

export default messageQueues;
