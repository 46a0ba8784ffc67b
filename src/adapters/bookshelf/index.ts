import type { StackAdapter } from '../adapter.js';

/** What a model, one of its rows, or a relation of them is searched with. */
const SEARCHES = ['fetch', 'fetchAll', 'fetchPage', 'fetchOne', 'count', 'load', 'refresh'];

const RELATIONS = ['hasOne', 'hasMany', 'belongsTo', 'belongsToMany', 'morphOne', 'morphMany', 'morphTo'];

/**
 * Bookshelf 0.10 to 1. Facts from https://bookshelfjs.org/api.html: models are made by `bookshelf.model(name, …)` or extended from `bookshelf.Model`, and run on a client of Knex.
 * @see https://bookshelfjs.org/api.html
 */
const bookshelf = {
  name: 'bookshelf',
  enablers: ['bookshelf'],
  types: {
    'bookshelf:Bookshelf': {
      members: { Model: 'bookshelf:Model', knex: 'knex:Knex', 'model()': 'bookshelf:Model' },
      targetOf: ['model'],
      extendedBy: 'model',
    },
    'bookshelf:Model': {
      members: {
        'extend()': 'this',
        'forge()': 'this',
        ...Object.fromEntries(RELATIONS.map((name) => [`${name}()`, 'bookshelf:Model'] as const)),
      },
      targetOf: RELATIONS,
      extendedBy: 'extend',
      fluent: true,
      joins: ['transacting'],
      isEntity: true,
      collects: { '': 'bookshelf:Model', prototype: 'bookshelf:Model' },
    },
  },
  functions: { 'bookshelf:default': 'bookshelf:Bookshelf', 'bookshelf:*': 'bookshelf:Bookshelf' },
  effects: [
    {
      effect: 'write',
      on: ['bookshelf:Model'],
      call: ['save', 'destroy', 'attach', 'detach', 'updatePivot', 'create', 'invokeThen'],
      joins: 'transacting',
      one: ['save', 'create'],
    },
    // `Order.query()` gives the builder of Knex.
    { effect: 'write', on: ['bookshelf:Model'], call: ['insert', 'update', 'del', 'delete', 'increment', 'decrement'] },
    {
      effect: 'read',
      on: ['bookshelf:Model'],
      call: SEARCHES,
      joins: 'transacting',
      many: ['fetchAll', 'fetchPage'],
      one: ['fetch', 'fetchOne', 'refresh'],
    },
  ],
  transactions: [
    { style: 'callback', on: ['bookshelf:Bookshelf'], call: ['transaction'], handle: 'knex:Knex.Transaction' },
  ],
} satisfies StackAdapter;

export default bookshelf;
