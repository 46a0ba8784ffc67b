/** Recognises queries that go to a database other than the one with the service's outbox, and so cannot join its transaction. */
import type { OrmFacts } from '../../../../adapters/orm-facts.js';
import type { ServiceConfig } from '../../../../core/config.js';
import type { ResolvedCall } from '../../../../core/finding.js';

/**
 * True if an ORM cannot reach the service's kind of database, as Mongoose with PostgreSQL. A second ORM that can is refused: its connection
 * could wait for ever for a row that the transaction has locked.
 */
export function isForOtherDatabase({ id }: OrmFacts, { database }: ServiceConfig): boolean {
  if (database === 'mongodb') return /^(?:sequelize|knex|drizzle|kysely|pg|mysql2)$/.test(id);
  return database !== null && /^mongo/.test(id);
}

export function writesToDynamoDb({ callee, effects }: ResolvedCall): boolean {
  return effects.write && callee.kind === 'external' && /dynamo/i.test(`${callee.module}:${callee.type ?? ''}`);
}
