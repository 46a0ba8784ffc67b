import type { OutboxModel } from './model.js';
import { isDelay, isState } from './statement.js';

/** The columns, in snake_case, that an index needs to serve the relay of a hand-written outbox. */
export interface OutboxQuery {
  /** The table, as `tableName` normalises it. */
  readonly table: string;
  /** Columns that separate pending rows from the others; empty if they are not known. */
  readonly filter: readonly string[];
  /** The relay reads every row, because it deletes those that it has sent. */
  readonly isUnfiltered: boolean;
  /** The first column of the order. */
  readonly order: string | null;
}

export function toOutboxQueries({ tables, polls }: OutboxModel): readonly OutboxQuery[] {
  return tables
    .filter(({ role }) => role === 'outbox')
    .map((table): OutboxQuery => {
      const reads = polls.filter((poll) => poll.table === table).map(({ statement }) => statement);
      const compared = reads.flatMap((read) => [...read.compared.keys()]);
      const pending = compared.filter((column) => isState(column) || isDelay(column));
      return {
        table: table.name,
        filter: pending.length > 0 ? pending : compared,
        isUnfiltered: reads.length > 0 && reads.every(({ where }) => where?.length === 0),
        order: reads.flatMap(({ order }) => order ?? [])[0] ?? null,
      };
    });
}
