import type { ExternalName, StackAdapter, Yield } from '../adapter.js';

const [SERVICE, EVENT_BUS] = [
  '@medusajs/framework:ModuleService',
  '@medusajs/framework:IEventBusModuleService',
] as const;
const CONTAINER = '@medusajs/framework:MedusaContainer';

/** Modules of Medusa that keep something in the database, as `Modules` of `@medusajs/utils` names them; the text of each is its name in lower case. */
const STORES = [
  'API_KEY',
  'AUTH',
  'CART',
  'CURRENCY',
  'CUSTOMER',
  'FULFILLMENT',
  'INVENTORY',
  'ORDER',
  'PAYMENT',
  'PRICING',
  'PRODUCT',
  'PROMOTION',
  'REGION',
  'SALES_CHANNEL',
  'STOCK_LOCATION',
  'STORE',
  'TAX',
  'USER',
];
const HELD: Readonly<Record<string, ExternalName>> = {
  ...Object.fromEntries(
    STORES.flatMap((name) => [
      [`Modules.${name}`, SERVICE],
      [name.toLowerCase(), SERVICE],
    ]),
  ),
  'Modules.EVENT_BUS': EVENT_BUS,
  event_bus: EVENT_BUS,
  'ContainerRegistrationKeys.PG_CONNECTION': 'knex:Knex',
  __pg_connection__: 'knex:Knex',
};

/** How the methods of a module's service begin that change something. */
const WRITES = [
  'create',
  'update',
  'delete',
  'softDelete',
  'restore',
  'upsert',
  'add',
  'set',
  'remove',
  'cancel',
  'complete',
  'confirm',
  'decline',
  'register',
  'revert',
  'archive',
  'adjust',
  'capture',
  'refund',
  'receive',
  'revoke',
];

const CORE_FLOWS = ['@medusajs/medusa', '@medusajs/core-flows'] as const;

const named = (modules: readonly string[], name: string, yields: Yield): readonly (readonly [ExternalName, Yield])[] =>
  modules.map((module) => [`${module}:${name}`, yields]);

/**
 * Medusa 2. `MedusaService({ Brand })` has methods for each model, `createBrands`; a step and a workflow do what the function does that they are made of. Facts from the typings of
 * `@medusajs/framework` (`utils`, `workflows-sdk`, `types`) and https://docs.medusajs.com/learn/fundamentals/events-and-subscribers/emit-event.
 * @see https://docs.medusajs.com/learn/fundamentals/workflows
 */
const medusa = {
  name: 'medusa',
  enablers: [
    '@medusajs/framework',
    '@medusajs/medusa',
    '@medusajs/core-flows',
    '@medusajs/utils',
    '@medusajs/types',
    '@medusajs/workflows-sdk',
  ],
  types: {
    [SERVICE]: { members: {} },
    '@medusajs/framework:MedusaRequest': {
      members: {
        scope: CONTAINER,
        body: 'data',
        validatedBody: 'data',
        params: 'data',
        query: 'data',
        headers: 'data',
      },
    },
    '@medusajs/framework:SubscriberArgs': { members: { container: CONTAINER, event: 'data' } },
  },
  aliases: {
    '@medusajs/types:IEventBusModuleService': EVENT_BUS,
    '@medusajs/types:MedusaContainer': CONTAINER,
    ...Object.fromEntries(
      [
        '@medusajs/framework:AuthenticatedMedusaRequest',
        '@medusajs/medusa:MedusaRequest',
        '@medusajs/medusa:AuthenticatedMedusaRequest',
      ].map((name) => [name, '@medusajs/framework:MedusaRequest' as const]),
    ),
    ...Object.fromEntries(
      ['@medusajs/framework:ExecArgs', '@medusajs/types:ExecArgs', '@medusajs/medusa:SubscriberArgs'].map((name) => [
        name,
        '@medusajs/framework:SubscriberArgs' as const,
      ]),
    ),
  },
  handlers: [
    {
      on: ['@medusajs/framework:*', '@medusajs/workflows-sdk:*'],
      call: ['createStep'],
      gives: [null, '@medusajs/framework:SubscriberArgs'],
      isWaited: true,
    },
  ],
  containers: [
    {
      on: [CONTAINER],
      binds: [],
      gives: { resolve: 'one' },
      factories: [],
      holds: HELD,
      told: ['@medusajs/framework', '@medusajs/utils'].map((module) => ({
        by: `${module}:Module` as const,
        binding: { by: 'object', call: [], argument: 1, uses: { service: 'class' } },
      })),
    },
  ],
  functions: Object.fromEntries([
    ...named(['@medusajs/framework', '@medusajs/utils'], 'MedusaService', SERVICE),
    ...['createStep', 'createWorkflow'].flatMap((name) =>
      named(['@medusajs/framework', '@medusajs/workflows-sdk'], name, 'argument:1'),
    ),
  ]),
  effects: [
    { effect: 'write', on: [SERVICE], call: ['create', 'cancel', 'archive'], prefixes: WRITES },
    {
      effect: 'publish',
      on: [EVENT_BUS],
      call: ['emit'],
      bus: 'medusa-events',
      transport: 'broker',
      destination: [{ argument: 0, property: 'name' }],
      message: { argument: 0, property: 'data' },
    },
    {
      effect: 'publish',
      on: CORE_FLOWS.map((module) => `${module}:*` as const),
      call: ['emitEventStep'],
      bus: 'medusa-events',
      transport: 'broker',
      destination: [{ argument: 0, property: 'eventName' }],
      message: { argument: 0, property: 'data' },
    },
  ],
} satisfies StackAdapter;

export default medusa;
