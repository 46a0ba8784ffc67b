import type { HookCall, HookEvent, StackAdapter } from '../adapter.js';

const WRITES = [
  'create',
  'insertMany',
  'insertOne',
  'bulkWrite',
  'bulkSave',
  'save',
  'updateOne',
  'updateMany',
  'update',
  'replaceOne',
  'deleteOne',
  'deleteMany',
  'remove',
  'delete',
  'deleteById',
  'restore',
  'findOneAndUpdate',
  'findOneAndReplace',
  'findOneAndDelete',
  'findOneAndRemove',
  'findByIdAndUpdate',
  'findByIdAndDelete',
  'findByIdAndRemove',
];
const READS = [
  'find',
  'findOne',
  'findById',
  'count',
  'countDocuments',
  'estimatedDocumentCount',
  'distinct',
  'exists',
  'hydrate',
];

/** What gives a query, until it is waited for: `.session(…)` may follow. */
const QUERIES = Object.fromEntries(
  [
    'updateOne',
    'updateMany',
    'update',
    'replaceOne',
    'deleteOne',
    'deleteMany',
    'remove',
    'findOneAndDelete',
    'findOneAndRemove',
    'findByIdAndDelete',
    'findByIdAndRemove',
    'findOneAndUpdate',
    'findOneAndReplace',
    'findByIdAndUpdate',
    'find',
    'findOne',
    'findById',
  ].map((name) => [`${name}()`, 'mongoose:Query'] as const),
);

/** Events of writes, and the methods besides that of the same name that fire each. */
const ALSO_FIRED_BY: Readonly<Record<string, readonly string[]>> = {
  save: ['create', 'insertOne', 'bulkSave'],
  insertMany: [],
  bulkWrite: ['bulkSave'],
  updateOne: [],
  updateMany: [],
  update: [],
  replaceOne: [],
  deleteOne: [],
  deleteMany: [],
  remove: [],
  findOneAndUpdate: ['findByIdAndUpdate'],
  findOneAndReplace: [],
  findOneAndDelete: ['findByIdAndDelete'],
  findOneAndRemove: ['findByIdAndRemove'],
};

const eventsOf = (when: 'pre' | 'post'): HookCall['events'] => ({
  ...Object.fromEntries(
    Object.entries(ALSO_FIRED_BY).map(([event, others]): [string, HookEvent] => [
      event,
      { name: `${when}('${event}')`, isInside: when === 'pre' || 'as-written', firedBy: [event, ...others] },
    ]),
  ),
  // Both hooks of validation run before the document is saved.
  validate: { name: `${when}('validate')`, isInside: true },
});

/** Facts from the typings: `schema.post(events, options?, fn)`; Typegoose has decorators of these names. */
const HOOK_CALLS = (['pre', 'post'] as const).map((when): HookCall => ({
  on: ['mongoose:Schema', '@typegoose/typegoose:*'],
  call: [when],
  given: { event: 0, callback: [1, 2] },
  events: eventsOf(when),
  unrelated: /^(?:find|findOne|count|countDocuments|estimatedDocumentCount|distinct|aggregate|init|createCollection)$/,
  row: { yields: 'mongoose:Model', events: ['save', 'remove'], isGiven: when === 'post' },
}));

/**
 * Mongoose, @nestjs/mongoose and Typegoose. A model and its documents are described alike: both write. Facts from the typings of `mongoose` (`types/models.d.ts`, `document.d.ts`, `connection.d.ts`).
 * @see https://mongoosejs.com/docs/api/model.html
 */
const mongoose = {
  name: 'mongoose',
  enablers: ['mongoose', '@nestjs/mongoose', '@typegoose/typegoose', 'nestjs-typegoose'],
  database: 'mongodb',
  types: {
    'mongoose:Connection': {
      members: {
        models: 'mongoose:Models',
        'model()': 'mongoose:Model',
        'startSession()': 'mongodb:ClientSession',
        'collection()': 'mongodb:Collection',
        db: 'mongodb:Db',
        'getClient()': 'mongodb:MongoClient',
      },
      targetOf: ['model', 'collection'],
      identityOf: ['startSession'],
      gives: { withSession: 'mongodb:ClientSession' },
    },
    'mongoose:Model': {
      members: {
        collection: 'mongodb:Collection',
        db: 'mongoose:Connection',
        'startSession()': 'mongodb:ClientSession',
        'discriminator()': 'mongoose:Model',
        ...QUERIES,
      },
      targetOf: ['discriminator'],
      identityOf: ['startSession'],
      fluent: true,
      isEntity: true,
      collects: { '': 'mongoose:Model' },
      adopts: ['$session', 'save'],
      callbacks: [...WRITES, ...READS],
    },
    'mongoose:Schema': {
      members: {},
      collects: { methods: 'mongoose:Model', statics: 'mongoose:Model' },
      collectsBy: [
        { call: 'method', into: 'methods' },
        { call: 'static', into: 'statics' },
      ],
      collectsFrom: ['loadClass'],
      plugsIn: ['plugin'],
    },
    'mongoose:Models': { members: {}, anyMember: 'mongoose:Model' },
    'mongoose:Query': {
      members: { 'lean()': 'mongoose:Query' },
      fluent: true,
      joins: ['session'],
      isQuery: true,
      callbacks: ['exec'],
      gives: { eachAsync: 'mongoose:Model' },
    },
  },
  aliases: {
    'mongoose:Document': 'mongoose:Model',
    'mongoose:HydratedDocument': 'mongoose:Model',
    'mongoose:PaginateModel': 'mongoose:Model',
    'mongoose-delete:SoftDeleteModel': 'mongoose:Model',
    'mongoose-delete:SoftDeleteDocument': 'mongoose:Model',
    'mongoose:AggregatePaginateModel': 'mongoose:Model',
    'mongoose:Model.default': 'mongoose:Model',
    '@typegoose/typegoose:ReturnModelType': 'mongoose:Model',
    '@typegoose/typegoose:ModelType': 'mongoose:Model',
    '@typegoose/typegoose:DocumentType': 'mongoose:Model',
    'mongoose:ClientSession': 'mongodb:ClientSession',
    'mongoose:Schema.default': 'mongoose:Schema',
  },
  exported: { 'mongoose:models': 'mongoose:Models', 'mongoose:connection': 'mongoose:Connection' },
  functions: {
    '@nestjs/mongoose:SchemaFactory.createForClass': 'mongoose:Schema',
    '@typegoose/typegoose:buildSchema': 'mongoose:Schema',
    'mongoose:model': 'mongoose:Model',
    'mongoose:createConnection': 'mongoose:Connection',
    'mongoose:startSession': 'mongodb:ClientSession',
    'mongoose:connection.startSession': 'mongodb:ClientSession',
    '@typegoose/typegoose:getModelForClass': 'mongoose:Model',
  },
  effects: [
    {
      effect: 'write',
      on: ['mongoose:Model'],
      joins: 'session',
      call: WRITES,
      one: ['create', 'save', 'findOneAndUpdate', 'findOneAndReplace', 'findByIdAndUpdate'],
      many: ['insertMany'],
    },
    { effect: 'write', on: ['mongoose:Model'], call: ['aggregate'], stages: ['$out', '$merge'], joins: 'session' },
    {
      effect: 'read',
      on: ['mongoose:Model'],
      call: READS,
      joins: 'session',
      many: ['find'],
      one: ['findOne', 'findById', 'hydrate'],
    },
  ],
  hookCalls: HOOK_CALLS,
  handlers: [{ on: ['mongoose:*', 'mongoose:Connection'], call: ['plugin'], gives: ['mongoose:Schema'] }],
  transactions: [
    {
      style: 'callback',
      on: ['mongoose:Connection', 'mongoose:*', 'mongoose:default', 'mongoose:connection'],
      call: ['transaction'],
      handle: 'mongodb:ClientSession',
      ambientBy: "set('transactionAsyncLocalStorage')",
    },
  ],
  injects: { '@nestjs/mongoose:InjectModel': 'mongoose:Model' },
  injectors: ['@nestjs/mongoose:InjectModel', '@nestjs/mongoose:InjectConnection', 'nestjs-typegoose:InjectModel'],
} satisfies StackAdapter;

export default mongoose;
