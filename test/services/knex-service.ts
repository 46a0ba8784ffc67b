import { onTestFinished } from 'vitest';
import type { TablesConfig } from '../../src/core/config.js';
import { createStatements, newTable, withoutDelivery } from '../../src/sql/create.js';
import { openKnex } from './with-knex.js';
import type * as Rows from '../../packages/runtime/src/store/rows.js';
import type { OutboxRow } from '../../packages/runtime/src/store/shared/types.js';
import { target, type Dialect } from './target.js';
import { openRuntime } from '../drivers/runtime.js';

/** The runtime of a service on Knex, with its table. */
export async function open(dialect: Dialect, tables: TablesConfig, hasDelivery = true) {
  const at = await target(dialect);
  const table = newTable(tables, 'outbox', dialect);
  for (const statement of createStatements((hasDelivery ? table : withoutDelivery(table)).spec, table.options))
    await at.run(statement);
  const require = openRuntime({ orm: 'knex', database: dialect }, {}, tables);
  const load = <Module>(file: string): Module => require(`./${file}`) as Module;
  const knex = openKnex(at);
  onTestFinished(() => knex.destroy());
  const insert = (rows: readonly OutboxRow[]): Promise<void> =>
    knex.transaction((transaction) => load<typeof Rows>('rows').insertRows(transaction as never, rows));
  return { at, load, insert, database: knex as never, read: () => at.query('SELECT * FROM outbox ORDER BY id') };
}
