import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { inboxRetention, outboxRetention } from '../../sql/retention.js';
import { batchOptions, noteOutcome, outcomeOf, type OpsRun } from './index.js';

/** `ops purge`: deletes sent outbox rows, or inbox rows that no message can come back for. */
export async function runPurge(run: OpsRun): Promise<ExitCode> {
  const {
    context: { out },
    options,
    database,
  } = run;
  const role = options.table ?? 'outbox';
  const days = role === 'outbox' ? outboxRetention(options.days) : inboxRetention(options.days, options);
  const table = await database[role]();
  const { rows, isCapped, partitions } =
    options.write === true ? await table.purge(days, batchOptions(run, 'rows deleted')) : await table.countOld(days);
  out.progress(null);
  if (options.format === 'json') {
    out.print(
      JSON.stringify(
        { action: 'purge', outcome: outcomeOf(run), table: role, days, rows, isCapped, partitions },
        null,
        2,
      ),
    );
    return exitCode.ok;
  }
  const what = role === 'outbox' ? `sent rows older than ${days} days` : `inbox rows not seen for ${days} days`;
  const whole = partitions.length === 0 ? '' : `, with the partitions ${partitions.join(', ')}`;
  out.print(
    options.write === true
      ? `${rows} ${what} are deleted${whole}.`
      : `${rows}${isCapped ? ' or more' : ''} ${what} would be deleted${whole}.`,
  );
  noteOutcome(run, 'delete');
  return exitCode.ok;
}
