import type { StackAdapter } from '../adapter.js';

const [DRIVER, SESSION, TRANSACTION, WRITES, READS] = [
  'neo4j-driver:Driver',
  'neo4j-driver:Session',
  'neo4j-driver:Transaction',
  'neo4j-driver:WriteTransaction',
  'neo4j-driver:ReadTransaction',
] as const;
const [NEOGMA, OGM] = ['neogma:NeogmaModel', '@neo4j/graphql-ogm:Model'] as const;
const BUILDER = 'cypher-query-builder:Query';
const [NEODE, MODEL, NODE] = ['neode:Neode', 'neode:Model', 'neode:Node'] as const;
const FOUND = { 'find()': NODE, 'findById()': NODE, 'first()': NODE, 'query()': BUILDER } as const;
/**
 * Neo4j. Facts from the typings of `neo4j-driver-core` (`session.d.ts`): what `executeWrite` runs is there to write, what `executeRead` runs can't; elsewhere the statement alone says
 * it. Neogma (`ModelFactory`) and the OGM of `@neo4j/graphql` have methods for each. Of `cypher-query-builder` (`dist/typings/builder.d.ts`), each clause is a call, also on the
 * connection, and `run`, `first` or `stream` executes them. Neode (`types/index.d.ts`) writes by itself, by its models and by the nodes that these give.
 * @see https://neo4j.com/docs/javascript-manual/current/transactions/
 */
const neo4j = {
  name: 'neo4j',
  enablers: ['neo4j-driver', 'neogma', 'neode', '@neo4j/graphql-ogm', 'cypher-query-builder'],
  types: {
    [DRIVER]: { members: { 'session()': SESSION } },
    [SESSION]: { members: {}, gives: { executeRead: READS, readTransaction: READS } },
    [READS]: { members: {} },
    [NEOGMA]: { members: {}, isEntity: true },
    [BUILDER]: { members: {}, fluent: true, isQuery: true },
    [NEODE]: {
      members: {
        ...FOUND,
        'with()': 'this',
        'withDirectory()': 'this',
        'model()': MODEL,
        'extend()': MODEL,
        'session()': SESSION,
        'writeSession()': SESSION,
        'readSession()': READS,
      },
      targetOf: ['model', 'create', 'merge', 'mergeOn', 'deleteAll'],
    },
    [MODEL]: { members: FOUND },
    '@neo4j/graphql-ogm:OGM': { members: { 'model()': OGM }, targetOf: ['model'] },
  },
  aliases: {
    'neo4j-driver:ManagedTransaction': TRANSACTION,
    'cypher-query-builder:Connection': BUILDER,
    'cypher-query-builder:Builder': BUILDER,
    'neode:default': NEODE,
    'neode:*': NEODE,
    'neode:default.Model': MODEL,
    'neode:default.Node': NODE,
  },
  functions: { 'neo4j-driver:driver': DRIVER, 'neode:fromEnv': NEODE, 'neogma:ModelFactory': NEOGMA },
  madeFor: { 'neogma:ModelFactory': [{ argument: 0, property: 'label' }] },
  effects: [
    { effect: 'write', on: [WRITES], call: ['run'] },
    { effect: 'read', on: [READS], call: ['run'] },
    {
      effect: 'write',
      on: [DRIVER, SESSION, TRANSACTION],
      call: ['run', 'executeQuery'],
      sql: [0, { argument: 0, property: 'text' }],
      language: 'cypher',
    },
    {
      effect: 'write',
      on: [NEOGMA],
      call: [
        'createOne',
        'createMany',
        'save',
        'update',
        'delete',
        'relateTo',
        'updateRelationship',
        'deleteRelationships',
      ],
      one: ['createOne'],
    },
    { effect: 'read', on: [NEOGMA], call: ['findOne', 'findMany'], one: ['findOne'], many: ['findMany'] },
    {
      effect: 'write',
      on: [BUILDER],
      call: [
        'create',
        'createUnique',
        'createNode',
        'createUniqueNode',
        'merge',
        'set',
        'setLabels',
        'setValues',
        'setVariables',
        'delete',
        'detachDelete',
        'remove',
        'removeProperties',
        'removeLabels',
      ],
    },
    { effect: 'write', on: [BUILDER], call: ['raw'], sql: 0, language: 'cypher' },
    {
      effect: 'write',
      on: [NEODE, MODEL],
      call: ['writeCypher', 'batch', 'create', 'merge', 'mergeOn', 'relate', 'delete', 'deleteAll'],
    },
    { effect: 'write', on: [NEODE], call: ['cypher'], sql: 0, language: 'cypher' },
    { effect: 'read', on: [NEODE, MODEL], call: ['readCypher', 'all'] },
    { effect: 'write', on: [NODE], call: ['update', 'delete', 'relateTo', 'detachFrom'] },
    { effect: 'write', on: [OGM], call: ['create', 'update', 'delete'] },
  ],
  transactions: [
    { style: 'callback', on: [SESSION], call: ['executeWrite', 'writeTransaction'], handle: WRITES },
    { style: 'callback', on: [SESSION], call: ['beginTransaction'], handle: TRANSACTION, opens: true },
    { style: 'callback', on: [NEODE], call: ['transaction'], handle: TRANSACTION, opens: true },
    { style: 'imperative', on: [TRANSACTION], commit: 'commit', rollback: 'rollback' },
  ],
} satisfies StackAdapter;

export default neo4j;
