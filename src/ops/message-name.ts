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

export function describeType({ type, name }: MessageName & { readonly type: string }): string {
  return name === undefined || name === type ? type : `${type}#${name}`;
}
