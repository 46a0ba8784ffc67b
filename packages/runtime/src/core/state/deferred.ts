// What both kinds of scope do with a message that waits for the commit.
import type { OnSent } from '../../brokers/shared/send-outcome.js';
import { checkRows, dropsSend } from '../../prove/crash-pass.js';
import type { RunAlone } from '../../prove/crash-pass.js';
import { findTracedRow } from '../../prove/trace.js';
import type { OutboxRow } from '../../store/shared/types.js';
import { notConfirmed, unconfirmable } from '../sends/mark-sent.js';
import { findRecovery, heldRows, isRepeated, releaseRows, repeatedRows } from '../sends/recovery-link.js';
import { addCommitNote, noWrite } from './commit-note.js';
import { outside } from './frames.js';
import { insertCompleted } from './incomplete-rows.js';
import type { Deferred } from './scope.js';

export async function storeAll(
  handle: Parameters<typeof insertCompleted>[0],
  deferred: readonly Deferred[],
): Promise<void> {
  const rows = deferred.flatMap((message) => {
    const { transaction, deliveries } = message.frame.scope;
    const hasWrite = transaction.writes > 0 || deliveries.length > 0;
    return addCommitNote(rowsOf(message), message.frame, hasWrite ? null : noWrite);
  });
  if (rows.length > 0) await insertCompleted(handle, rows);
}

/** Records the successful direct publish on these rows, in the background. */
export interface NoteSent {
  (ids: readonly string[]): void;
  /** With a joined pool: reaches the database of those rows. */
  readonly runAlone?: RunAlone;
}

/** Records in the trace that rows have committed. Returns the sends that a crash pass drops. */
export async function traceCommit(deferred: readonly Deferred[], { runAlone }: NoteSent): Promise<readonly Deferred[]> {
  for (const row of deferred.flatMap(({ rows }) => rows)) findTracedRow(row)?.update({ isStored: true });
  const dropped = deferred.filter(({ rows }) => rows.some(dropsSend));
  for (const { rows, frame } of dropped) await outside(() => checkRows(rows, frame.options.events, runAlone));
  for (const row of dropped.flatMap(({ rows }) => rows)) await findTracedRow(row)?.repeat?.();
  return dropped;
}

/** Returns the rows to insert. At dual-publish they start as unconfirmed, so that recovery finds them after a crash. */
export function rowsOf(message: Deferred): readonly OutboxRow[] {
  const note = message.reportsSend === true ? notConfirmed : unconfirmable;
  const mustBeMarkable = Boolean(findRecovery()?.closeRows);
  return isNoted(message) ? message.rows.map((row) => ({ note, mustBeMarkable, ...row })) : message.rows;
}

/**
 * Whether the send's outcome is recorded on its rows. With recovery, a send that cannot be confirmed counts as sent,
 * unless the relay repeats it.
 */
export function isNoted({ reportsSend, frame, rows }: Deferred): boolean {
  if (frame.options.stage !== 'dual-publish') return false;
  if (reportsSend === true) return true;
  return Boolean(findRecovery()?.closeRows) && !rows.every(isRepeated);
}

/** Returns the callback for a send's outcome. A send that cannot report one is recorded at once. */
export function watchOutcome(message: Deferred, record: () => void): OnSent | undefined {
  if (!isNoted(message)) return undefined;
  const note = (): void => {
    for (const row of message.rows) if (heldRows.has(row.id) && isRepeated(row)) repeatedRows.add(row.id);
    record();
  };
  const fail = (): void => releaseRows(message.rows);
  if (message.reportsSend === true)
    return Object.assign(note, { fail, assume: findRecovery()?.closeRows ? note : fail });
  note();
  return undefined;
}
