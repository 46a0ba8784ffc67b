import type { ExternalName, Given, StackAdapter } from '../adapter.js';

const [DATABASE, STATEMENT, QUEUE] = [
  '@cloudflare/workers-types:D1Database',
  '@cloudflare/workers-types:D1PreparedStatement',
  '@cloudflare/workers-types:Queue',
] as const;
const [STATE, STORAGE, SQL] = [
  '@cloudflare/workers-types:DurableObjectState',
  '@cloudflare/workers-types:DurableObjectStorage',
  '@cloudflare/workers-types:SqlStorage',
] as const;

const [HANDLER, REQUEST, CONTEXT] = [
  '@cloudflare/workers-types:ExportedHandler',
  '@cloudflare/workers-types:Request',
  '@cloudflare/workers-types:ExecutionContext',
] as const;

/** What a Worker exports, each of them with its type: the second thing that they are given are the bindings. */
const HANDLERS: Readonly<Record<string, string>> = {
  fetch: 'Fetch',
  scheduled: 'Scheduled',
  queue: 'Queue',
  email: 'Email',
  tail: 'Tail',
  trace: 'Trace',
};
const SIGNATURES: Readonly<Record<ExternalName, readonly Given[]>> = Object.fromEntries(
  Object.entries(HANDLERS).flatMap(([name, type]) =>
    [`${HANDLER}.${name}`, `${HANDLER}${type}Handler`].map((fn) => [fn, [REQUEST, 'argument:0', CONTEXT]]),
  ),
);

/** Classes that have the bindings in `this.env`. */
const CLASSES = ['WorkerEntrypoint', 'DurableObject', 'WorkflowEntrypoint'];

/**
 * What a Worker of Cloudflare is given by its bindings. Facts from `@cloudflare/workers-types`: each statement of D1 commits.
 * @see https://developers.cloudflare.com/d1/worker-api/prepared-statements/
 */
const cloudflare = {
  name: 'cloudflare',
  enablers: ['@cloudflare/workers-types', 'cloudflare:workers'],
  database: 'sqlite',
  types: {
    [DATABASE]: { members: { 'prepare()': STATEMENT, 'withSession()': 'this' }, sqlOf: ['prepare'] },
    [STATEMENT]: { members: { 'bind()': 'this' } },
    ...Object.fromEntries(
      CLASSES.map((name) => [
        `cloudflare:workers:${name}`,
        { members: name === 'DurableObject' ? { ctx: STATE } : {}, typed: { env: 0 } },
      ]),
    ),
    [STATE]: { members: { storage: STORAGE } },
    [STORAGE]: { members: { sql: SQL } },
  },
  globals: {
    D1Database: DATABASE,
    D1DatabaseSession: DATABASE,
    Queue: QUEUE,
    ExportedHandler: HANDLER,
    DurableObjectState: STATE,
    DurableObjectStorage: STORAGE,
    SqlStorage: SQL,
    ...Object.fromEntries(
      Object.values(HANDLERS).map((type) => [`ExportedHandler${type}Handler`, `${HANDLER}${type}Handler` as const]),
    ),
  },
  declarations: ['worker-configuration.d.ts'],
  signatures: SIGNATURES,
  aliases: { '@cloudflare/workers-types:D1DatabaseSession': DATABASE },
  effects: [
    { effect: 'write', on: [STATEMENT], call: ['run', 'all', 'first', 'raw'], sql: 'receiver' },
    { effect: 'write', on: [DATABASE], call: ['exec', 'batch'], sql: 0 },
    { effect: 'write', on: [SQL], call: ['exec'], sql: 0, isSync: true },
    {
      effect: 'publish',
      on: [QUEUE],
      call: ['send', 'sendBatch'],
      bus: 'cloudflare-queues',
      transport: 'broker',
      destination: [],
      message: 0,
    },
  ],
} satisfies StackAdapter;

export default cloudflare;
