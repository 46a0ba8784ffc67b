import { readMessageName, selectDelivery, type MessageName } from './message-name.js';
import { fromUuid, toIso, toUuid, type OperatedTable } from './table.js';

/** A row of the outbox, whole. Times are ISO. */
export interface StoredMessage extends MessageName {
  readonly id: string;
  readonly type: string;
  readonly aggregateType: string;
  readonly aggregateId: string;
  readonly status: string;
  readonly attempts: number;
  readonly lastError: string | null;
  readonly occurredAt: string;
  readonly availableAt: string;
  readonly sentAt: string | null;
  /** JSON as it is stored. */
  readonly payload: string;
}

/** What one consumer's inbox knows of a message. Times are ISO. */
export interface Receipt {
  readonly consumer: string;
  readonly processedAt: string;
  /** Copies that were turned away. */
  readonly duplicates: number;
  readonly lastDuplicateAt: string | null;
}

/** The message of this id; null: the outbox has none. */
export async function readMessage(table: OperatedTable, id: string): Promise<StoredMessage | null> {
  const { connection, name, words } = table;
  const [found] = await connection.query<StoredMessage & { readonly delivery: unknown }>(
    `SELECT id, message_type AS type, aggregate_type AS "aggregateType", aggregate_id AS "aggregateId", status, attempts, last_error AS "lastError",
      ${times(table, { occurred_at: 'occurredAt', available_at: 'availableAt', sent_at: 'sentAt' })}, ${words.text('payload')} AS payload, ${selectDelivery(table)} FROM ${name} WHERE id = ?`,
    [fromUuid(table, id)],
  );
  if (found === undefined) return null;
  const { delivery, ...row } = found;
  return {
    ...row,
    ...readMessageName(delivery),
    id: toUuid(row.id),
    occurredAt: toIso(row.occurredAt),
    availableAt: toIso(row.availableAt),
    sentAt: row.sentAt === null ? null : toIso(row.sentAt),
  };
}

/** What the inbox knows of the message of this id, by consumer. */
export async function readReceipts(table: OperatedTable, id: string): Promise<readonly Receipt[]> {
  const { connection, name } = table;
  const rows = await connection.query<Omit<Receipt, 'consumer'> & { readonly consumer: string | Buffer }>(
    `SELECT consumer, duplicates, ${times(table, { processed_at: 'processedAt', last_duplicate_at: 'lastDuplicateAt' })} FROM ${name} WHERE event_id = ? AND duplicates >= 0 ORDER BY consumer`,
    [fromUuid(table, id)],
  );
  return rows.map(({ consumer, processedAt, duplicates, lastDuplicateAt }) => ({
    consumer: String(consumer),
    processedAt: toIso(processedAt),
    duplicates,
    lastDuplicateAt: lastDuplicateAt === null ? null : toIso(lastDuplicateAt),
  }));
}

function times({ words }: OperatedTable, columns: Readonly<Record<string, string>>): string {
  return Object.entries(columns)
    .map(([column, name]) => `${words.milliseconds(column)} AS "${name}"`)
    .join(', ');
}
