import type { DataSource } from 'typeorm';
import { SqlNames } from '../../store/shared/sql-names.js';

/** TypeORM's query event, from 0.3.18 on. Older versions have none, so the relay finds new rows only by polling. */
interface Told {
  readonly query: string;
  readonly queryRunner: object;
}

/** With TypeORM: calls `wake` after each commit in this process that has stored an outbox row. */
export function wakeOnCommit(dataSource: DataSource, wake: () => void): void {
  const storing = new WeakSet<object>();
  const insert = `INSERT INTO ${bare(new SqlNames('"').outbox)} `;
  const subscriber = {
    afterQuery({ query, queryRunner }: Told): void {
      if (query.startsWith('INSERT') && bare(query.slice(0, 200)).startsWith(insert)) storing.add(queryRunner);
    },
    afterTransactionCommit({ queryRunner }: Pick<Told, 'queryRunner'>): void {
      if (storing.delete(queryRunner)) wake();
    },
    afterOutboxInsert: (queryRunner: object): void => void storing.add(queryRunner),
    afterOutboxCommit: wake,
    afterTransactionRollback({ queryRunner }: Pick<Told, 'queryRunner'>): void {
      storing.delete(queryRunner);
    },
  };
  (dataSource.subscribers as object[]).push(subscriber);
}

/** Databases quote names differently. */
function bare(text: string): string {
  return text.replace(/["`]/g, '');
}
