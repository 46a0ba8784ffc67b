import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { CappedCount, InboxFigures } from '../../ops/figures.js';
import type { Trend } from '../../ops/trend.js';
import { printable } from '../../report/text.js';
import type { OpsRun } from './index.js';

const maxNames = 10;

/** `ops lag`: what waits or has failed, how fast rows are sent, how the table grows, and what inboxes have dropped. */
export async function runLag({ context, options, database }: OpsRun): Promise<ExitCode> {
  const table = await database.outbox();
  const figures = await database.readFigures();
  const trend = await table.readTrend();
  const duplicates = countDuplicates(figures.inbox);
  const { out } = context;
  if (options.format === 'json') {
    out.print(JSON.stringify({ action: 'lag', ...figures, ...trend, duplicates }, null, 2));
    return exitCode.ok;
  }
  const { outbox, inbox } = figures;
  if (outbox !== null) {
    out.print(
      `pending  ${countText(outbox.pending)}${outbox.oldestPendingSeconds === null ? '' : `, the oldest for ${durationText(outbox.oldestPendingSeconds)}`}`,
    );
    if (outbox.missed.count > 0) out.print(`missed   ${countText(outbox.missed)} of these, by the direct publish`);
    out.print(`failed   ${countText(outbox.failed)}`);
    out.print(
      `sent     ${countText(outbox.sent)}${outbox.cutOver.count === 0 ? '' : `, of these ${countText(outbox.cutOver)} by the cut-over`}`,
    );
    if (outbox.recovered.count > 0) out.print(`         ${countText(outbox.recovered)} of these by recovery`);
    const waiting = await table.listPendingNames();
    for (const { type, pending, failed, oldestPendingSeconds } of outbox.types) {
      const age = oldestPendingSeconds === null ? '' : `, the oldest for ${durationText(oldestPendingSeconds)}`;
      out.print(`  ${printable(type)}  ${pending} pending${age}${failed === 0 ? '' : `, ${failed} failed`}`);
      const names = new Set(
        waiting.flatMap((each) => (each.type === type && each.name !== type ? (each.name ?? []) : [])),
      );
      if (names.size > 0) out.print(`    such as ${printable([...names].slice(0, maxNames).join(', '))}`);
    }
  }
  out.print(`lag      ${describeLag(trend.lag)}`);
  out.print(`growth   ${describeGrowth(trend.growth)}`);
  out.print(`copies   ${duplicates === null ? 'there is no inbox' : `${countText(duplicates)} dropped by inboxes`}`);
  for (const { consumer, messages, duplicates } of inbox?.consumers ?? []) {
    out.print(
      `inbox    ${printable(consumer)}  ${messages} ${messages === 1 ? 'message' : 'messages'}, ${duplicates} ${duplicates === 1 ? 'duplicate' : 'duplicates'} dropped`,
    );
  }
  return exitCode.ok;
}

function countDuplicates(inbox: InboxFigures | null): CappedCount | null {
  if (inbox === null) return null;
  return { count: inbox.consumers.reduce((sum, { duplicates }) => sum + duplicates, 0), isCapped: inbox.isCapped };
}

function describeLag({ medianSeconds, rows }: Trend['lag']): string {
  if (medianSeconds === null) return 'no row has been sent';
  return `${lagText(medianSeconds)}, the median of ${rows} sent ${rows === 1 ? 'row' : 'rows'}`;
}

function lagText(seconds: number): string {
  // Doctrine's columns hold whole seconds.
  if (seconds === 0) return 'under 1 s';
  return seconds < 1 ? `${Math.round(seconds * 1000)} ms` : durationText(seconds);
}

function describeGrowth({ rowsInLastDay, isEstimated, oldestSentSeconds }: Trend['growth']): string {
  const rows = `${isEstimated ? 'about ' : ''}${rowsInLastDay} ${rowsInLastDay === 1 ? 'row' : 'rows'} in the last day`;
  return oldestSentSeconds === null ? rows : `${rows}; the oldest sent row is ${durationText(oldestSentSeconds)} old`;
}

export function countText({ count, isCapped }: CappedCount): string {
  return isCapped ? `${count} or more` : String(count);
}

/** `3 s`, `12 min`, `5 h`, `3 d`. */
export function durationText(seconds: number): string {
  if (seconds < 90) return `${Math.max(0, Math.round(seconds))} s`;
  if (seconds < 90 * 60) return `${Math.round(seconds / 60)} min`;
  return seconds < 48 * 3600 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86_400)} d`;
}
