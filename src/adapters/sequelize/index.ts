import type { HookCall, HookEvent, HookMatcher, StackAdapter } from '../adapter.js';

const READS = [
  'findAll',
  'findAndCountAll',
  'findOne',
  'findByPk',
  'count',
  'max',
  'min',
  'sum',
  'aggregate',
  'reload',
  'findById',
  'findByPrimary',
];

/** Members that look like those that an association makes, and change no row. */
const OWN = Object.fromEntries(
  [
    'addHook',
    'addScope',
    'addIndex',
    'removeHook',
    'removeAttribute',
    'setDataValue',
    'setAttributes',
    'createSchema',
  ].map((name) => [`${name}()`, 'this'] as const),
);

const CREATES = ['create', 'save', 'findOrCreate', 'findCreateFind'];
const UPDATES = ['update', 'save', 'updateAttributes'];
const FIRED_BY: Readonly<Record<string, readonly string[]>> = {
  Create: CREATES,
  Update: UPDATES,
  Save: [...CREATES, ...UPDATES],
  Upsert: ['upsert', 'insertOrUpdate'],
  Destroy: ['destroy'],
  Restore: ['restore'],
  BulkCreate: ['bulkCreate'],
  BulkUpdate: ['update'],
  BulkDestroy: ['destroy', 'truncate'],
  BulkRestore: ['restore'],
};

/** Validation comes before the statement. Only `findOrCreate` opens a transaction of its own. */
const HOOK_EVENTS: readonly HookEvent[] = [
  ...Object.entries(FIRED_BY).flatMap(([event, firedBy]): HookEvent[] => [
    { name: `before${event}`, isInside: true },
    { name: `after${event}`, isInside: 'as-written', firedBy, implicitTransaction: { of: ['findOrCreate'] } },
  ]),
  { name: 'beforeValidate', isInside: true },
  { name: 'afterValidate', isInside: true },
  { name: 'beforeQuery', isInside: 'unknown' },
  { name: 'afterQuery', isInside: 'unknown' },
];

const HOOKS: readonly HookMatcher[] = HOOK_EVENTS.map((event) => {
  const name = event.name.replace(/^./, (first) => first.toUpperCase());
  return { ...event, name, by: `sequelize-typescript:${name}` };
});

const EVENTS: HookCall['events'] = Object.fromEntries(HOOK_EVENTS.map((event) => [event.name, event]));

const ROW: HookCall['row'] = {
  yields: 'sequelize:Model',
  events: Object.keys(EVENTS).filter((event) => !/Bulk|Upsert|Query/.test(event)),
  isGiven: true,
};

/** Facts from `hooks.d.ts`: `addHook(type, name?, fn)`, the static of each type, and `hooks` of the options of a model or a connection. */
const HOOK_CALLS: readonly HookCall[] = [
  {
    on: ['sequelize:Model', 'sequelize:Sequelize'],
    call: ['addHook', 'hook'],
    given: { event: 0, callback: [1, 2] },
    events: EVENTS,
    unrelated: /Find|Count|Define|Init|Associate|[cC]onnect|Pool|Sync|^validationFailed$/,
    row: ROW,
  },
  {
    on: ['sequelize:Model', 'sequelize:Sequelize'],
    call: Object.keys(EVENTS),
    given: { event: 'call', callback: [0, 1] },
    events: EVENTS,
    row: ROW,
  },
  {
    on: ['sequelize:Sequelize'],
    call: ['define'],
    given: { object: { argument: 2, property: 'hooks' } },
    events: EVENTS,
    row: ROW,
  },
  {
    on: ['sequelize-typescript:*'],
    call: ['Table'],
    given: { object: { argument: 0, property: 'hooks' } },
    events: EVENTS,
  },
  { on: ['sequelize:Sequelize'], call: [''], given: { object: { argument: 0, property: 'hooks' } }, events: EVENTS },
  {
    on: ['sequelize:Model'],
    call: ['init'],
    given: { object: { argument: 1, property: 'hooks' } },
    events: EVENTS,
    row: ROW,
  },
];

/**
 * Sequelize 5 and 6, and sequelize-typescript. Facts from the typings of `sequelize` (`types/model.d.ts`, `sequelize.d.ts`, `transaction.d.ts`, `query-interface.d.ts`).
 * @see https://sequelize.org/docs/v6/
 */
const sequelize = {
  name: 'sequelize',
  enablers: ['sequelize', 'sequelize-typescript', '@nestjs/sequelize'],
  types: {
    'sequelize:Sequelize': {
      members: {
        models: 'sequelize:Models',
        'define()': 'sequelize:Model',
        'model()': 'sequelize:Model',
        'import()': 'sequelize:Model',
        'getQueryInterface()': 'sequelize:QueryInterface',
      },
      targetOf: ['define', 'model'],
      makes: 'sequelize:Model',
      loads: ['import'],
    },
    'sequelize:Models': { members: {}, anyMember: 'sequelize:Model' },
    'sequelize:Model': {
      members: {
        sequelize: 'sequelize:Sequelize',
        'build()': 'entity',
        'scope()': 'this',
        'unscoped()': 'this',
        'schema()': 'this',
        'init()': 'this',
        ...OWN,
      },
      fluent: true,
      isEntity: true,
      collects: { '': 'sequelize:Model', prototype: 'sequelize:Model', Instance: 'sequelize:Model' },
    },
  },
  aliases: {
    'sequelize:default': 'sequelize:Sequelize',
    'sequelize:*': 'sequelize:Sequelize',
    'sequelize:Sequelize.Model': 'sequelize:Model',
    'sequelize:ModelCtor': 'sequelize:Model',
    'sequelize:ModelStatic': 'sequelize:Model',
    'sequelize:Sequelize.Transaction': 'sequelize:Transaction',
    'sequelize-typescript:Sequelize': 'sequelize:Sequelize',
    'sequelize-typescript:Model': 'sequelize:Model',
    'sequelize-typescript:ModelCtor': 'sequelize:Model',
    'sequelize-typescript:Repository': 'sequelize:Model',
  },
  effects: [
    {
      effect: 'write',
      on: ['sequelize:Model'],
      joins: 'transaction',
      prefixes: ['add', 'set', 'create', 'remove'],
      call: [
        'create',
        'bulkCreate',
        'findOrCreate',
        'findCreateFind',
        'upsert',
        'insertOrUpdate',
        'update',
        'updateAttributes',
        'destroy',
        'restore',
        'truncate',
        'increment',
        'decrement',
        'save',
        'bulkUpdate',
      ],
      one: ['create', 'save', 'updateAttributes', 'restore'],
      many: ['bulkCreate', 'findOrCreate', 'findCreateFind', 'upsert'],
    },
    {
      effect: 'read',
      on: ['sequelize:Model'],
      call: READS,
      many: ['findAll'],
      counted: ['findAndCountAll'],
      rows: { property: 'rows' },
      one: ['findOne', 'findByPk', 'findById', 'findByPrimary', 'reload'],
    },
    { effect: 'write', on: ['sequelize:Sequelize'], call: ['query'], sql: 0, joins: 'transaction' },
    {
      effect: 'write',
      on: ['sequelize:QueryInterface'],
      call: [
        'insert',
        'bulkInsert',
        'upsert',
        'update',
        'bulkUpdate',
        'delete',
        'bulkDelete',
        'increment',
        'decrement',
      ],
      joins: 'transaction',
    },
  ],
  hooks: HOOKS,
  hookCalls: HOOK_CALLS,
  transactions: [
    {
      style: 'callback',
      on: ['sequelize:Sequelize'],
      call: ['transaction'],
      handle: 'sequelize:Transaction',
      opens: true,
      joins: 'transaction',
      ambientBy: 'useCLS',
    },
    { style: 'imperative', on: ['sequelize:Transaction'], commit: 'commit', rollback: 'rollback' },
    { style: 'after-commit', on: ['sequelize:Transaction'], call: ['afterCommit'] },
  ],
  injectors: ['@nestjs/sequelize:InjectModel', '@nestjs/sequelize:InjectConnection'],
} satisfies StackAdapter;

export default sequelize;
