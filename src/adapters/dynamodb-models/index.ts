import type { ExternalName, StackAdapter } from '../adapter.js';

const [TOOLBOX, TOOLBOX_TABLE, DYNAMOOSE, ELECTRO, ONETABLE] = [
  'dynamodb-toolbox:Entity',
  'dynamodb-toolbox:Table',
  'dynamoose:Model',
  'electrodb:Entity',
  'dynamodb-onetable:Model',
] as const;
const MAPPER = '@aws/dynamodb-data-mapper:DataMapper';
const WRITE_COMMANDS = ['PutItem', 'UpdateItem', 'UpdateAttributes', 'DeleteItem', 'BatchWrite'].map(
  (name): ExternalName => `dynamodb-toolbox:${name}Command`,
);

/**
 * Models over DynamoDB. Facts from the typings and guides of dynamodb-toolbox 0.x (methods of entities) and 1 and 2 (`entity.build(PutItemCommand).item(…).send()`),
 * Dynamoose, ElectroDB (`entity.put(…).go()`), OneTable, and the data mapper of AWS with its successor.
 * @see https://www.dynamodbtoolbox.com/docs/getting-started/overview
 */
const dynamodbModels = {
  name: 'dynamodb-models',
  enablers: [
    'dynamodb-toolbox',
    'dynamoose',
    'nestjs-dynamoose',
    'electrodb',
    'dynamodb-onetable',
    '@aws/dynamodb-data-mapper',
    '@nova-odm/mapper',
  ],
  database: 'dynamodb',
  types: {
    [DYNAMOOSE]: {
      members: { transaction: 'data', 'exec()': 'this', 'get()': 'this' },
      callbacks: ['exec', 'get'],
      fluent: true,
      isEntity: true,
      collects: { methods: DYNAMOOSE },
    },
    'electrodb:Service': { members: { entities: 'electrodb:Entities', transaction: 'electrodb:Transactions' } },
    'electrodb:Entities': { members: {}, anyMember: ELECTRO },
    'dynamodb-onetable:Table': { members: { 'getModel()': ONETABLE }, targetOf: ['getModel'] },
  },
  aliases: {
    'dynamodb-toolbox:EntityV2': TOOLBOX,
    'dynamodb-toolbox:TableV2': TOOLBOX_TABLE,
    'dynamoose:Item': DYNAMOOSE,
    'dynamoose:Document': DYNAMOOSE,
    'dynamoose:ModelType': DYNAMOOSE,
    'nestjs-dynamoose:Model': DYNAMOOSE,
    'electrodb:default.Entity': ELECTRO,
    'electrodb:default.Service': 'electrodb:Service',
    '@nova-odm/mapper:DataMapper': MAPPER,
  },
  exported: {
    'dynamodb-toolbox:executeTransactWrite': 'dynamodb-toolbox:Execute',
    'dynamodb-toolbox:executeBatchWrite': 'dynamodb-toolbox:Execute',
    'dynamoose:transaction': 'dynamoose:Transact',
  },
  functions: { 'dynamoose:model': DYNAMOOSE },
  madeFor: { [TOOLBOX]: [{ argument: 0, property: 'name' }], [ELECTRO]: [{ argument: 0, property: 'model.entity' }] },
  effects: [
    { effect: 'write', on: [TOOLBOX], call: ['put', 'update', 'delete'] },
    { effect: 'write', on: [TOOLBOX_TABLE], call: ['batchWrite', 'transactWrite'] },
    { effect: 'write', on: [TOOLBOX, TOOLBOX_TABLE], call: ['build'], commands: WRITE_COMMANDS },
    { effect: 'write', on: ['dynamodb-toolbox:Execute', 'dynamoose:Transact'], call: [''] },
    { effect: 'write', on: [DYNAMOOSE], call: ['create', 'save', 'update', 'delete', 'batchPut', 'batchDelete'] },
    { effect: 'write', on: [ELECTRO], call: ['put', 'create', 'upsert', 'update', 'patch', 'delete', 'remove'] },
    { effect: 'write', on: ['electrodb:Transactions'], call: ['write'] },
    {
      effect: 'write',
      on: [ONETABLE, 'dynamodb-onetable:Table'],
      call: ['create', 'update', 'upsert', 'remove', 'batchWrite', 'transact'],
    },
    {
      effect: 'write',
      on: [MAPPER],
      call: ['put', 'update', 'delete', 'batchPut', 'batchDelete', 'batchWrite', 'executeUpdateExpression'],
    },
  ],
} satisfies StackAdapter;

export default dynamodbModels;
