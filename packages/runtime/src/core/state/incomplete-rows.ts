// Lets the insert of a row wait for the client's serializer, which may be asynchronous.
import { clearTimeout, setTimeout } from 'timers';
import { insertRows } from '../../store/rows.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { log } from '../../telemetry/logger.js';
import { embedCommitNote } from './commit-note.js';
import type { NotedRow } from './commit-note.js';
import { outside } from './frames.js';

interface IncompleteRow extends NotedRow {
  /** Set while a serializer runs. It resolves to the fields to store, and never rejects. */
  readonly completed?: Promise<OutboxRow>;
}

/** The handler's write stays uncommitted meanwhile. */
const serializerLimitMs = 1_500;

/** `serialize` runs outside the scope, because a query of its own would otherwise wait for the commit that waits for it. */
export function completeLater(row: OutboxRow, serialize: () => Promise<OutboxRow>): void {
  const inTime = new Promise<OutboxRow>((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`it took over ${serializerLimitMs} ms`)), serializerLimitMs);
    void outside(serialize)
      .then(resolve, reject)
      .then(() => clearTimeout(timer));
  });
  const keepInput = (error: unknown): OutboxRow => {
    log.error(`the serializer gave no output for '${row.type}' ${row.id}, so a resend would run it on JSON.`, error);
    return row;
  };
  Object.assign(row, { completed: inTime.then((whole) => Object.assign(row, whole), keepInput) });
}

export function insertCompleted(
  handle: Parameters<typeof insertRows>[0],
  rows: readonly IncompleteRow[],
): Promise<void> {
  if (rows.every(({ completed }) => completed === undefined)) return insertRows(handle, rows.map(embedCommitNote));
  const completing = rows.map(async (row) => ({ ...row, ...(await row.completed) }));
  return Promise.all(completing).then((whole) => insertRows(handle, whole.map(embedCommitNote)));
}
