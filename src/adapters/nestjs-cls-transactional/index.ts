import type { OfAdapter, StackAdapter } from '../adapter.js';

const HANDLE: OfAdapter = {
  yields: 'typeorm:EntityManager',
  besides: {
    '@nestjs-cls/transactional-adapter-prisma': '@prisma/client:PrismaClient',
    '@nestjs-cls/transactional-adapter-knex': 'knex:Knex',
    '@nestjs-cls/transactional-adapter-kysely': 'kysely:Kysely',
    '@nestjs-cls/transactional-adapter-drizzle-orm': 'drizzle-orm:Database',
  },
};

/**
 * @nestjs-cls/transactional: only what goes through `TransactionHost.tx` (or `@InjectTransaction()`) joins.
 * @see https://papooch.github.io/nestjs-cls/plugins/available-plugins/transactional
 */
const nestjsClsTransactional = {
  name: 'nestjs-cls-transactional',
  enablers: ['@nestjs-cls/transactional'],
  transactions: [
    { style: 'decorator', decorator: '@nestjs-cls/transactional:Transactional', joins: 'handle' },
    {
      style: 'ambient-callback',
      on: ['@nestjs-cls/transactional:TransactionHost'],
      call: ['withTransaction'],
      joins: 'handle',
    },
  ],
  ambientHandles: [{ on: '@nestjs-cls/transactional:TransactionHost', member: 'tx', ...HANDLE }],
  injected: [{ decorator: '@nestjs-cls/transactional:InjectTransaction', ...HANDLE, ambient: true }],
} satisfies StackAdapter;

export default nestjsClsTransactional;
