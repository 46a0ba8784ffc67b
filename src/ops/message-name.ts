// Reads a job's name, a routing key or a detail type from a row. Its type alone names only the queue, exchange or bus.
import { UNNAMED_JOB } from '../core/jobs.js';
import type { OperatedTable } from './table.js';

export interface MessageName {
  /** Missing if the message has none, or if its delivery is encrypted or cleared. */
  readonly name?: string;
}

/** An older table has no such column. */
export function selectDelivery({ live, words }: OperatedTable): string {
  return `${live.columns.some(({ name }) => name === 'delivery') ? words.text('delivery') : 'NULL'} AS delivery`;
}

export function readMessageName(delivery: unknown): MessageName {
  try {
    const { name } = JSON.parse(String(delivery)) as { readonly name?: unknown };
    return typeof name === 'string' && name !== '' && name !== UNNAMED_JOB ? { name } : {};
  } catch {
    // A damaged row has to be listed too.
    return {};
  }
}

export interface NamedType extends MessageName {
  readonly type: string;
}

/** How many of the oldest pending rows are read for their names. */
export const nameSample = 1_000;

export async function listPendingNames(table: OperatedTable): Promise<readonly NamedType[]> {
  const rows = await table.connection.query<{ readonly type: string; readonly delivery: unknown }>(
    `SELECT message_type AS type, ${selectDelivery(table)} FROM ${table.name} WHERE status = 'pending' ORDER BY occurred_at LIMIT ${nameSample}`,
  );
  return rows.map(({ type, delivery }) => ({ type, ...readMessageName(delivery) }));
}

export function describeType({ type, name }: NamedType): string {
  return name === undefined || name === type ? type : `${type}#${name}`;
}
