import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import type { RetrySelection } from '../../ops/failed.js';
import { batchOptions, noteOutcome, outcomeOf, type OpsRun } from './index.js';

/** `ops retry <id…> | --type | --all`: failed messages become pending again, with all their attempts. */
export async function runRetry(run: OpsRun): Promise<ExitCode> {
  const {
    context: { out },
    options,
  } = run;
  const selection = selectionOf(options);
  const outbox = await run.database.outbox();
  const { count, emptied, unknownIds } = await outbox.countRetryable(selection);
  const rows =
    options.write === true
      ? await outbox.retryFailed(selection, batchOptions(run, 'messages are pending again'))
      : count;
  out.progress(null);
  if (options.format === 'json') {
    out.print(
      JSON.stringify(
        { action: 'retry', outcome: outcomeOf(run), rows, unknownIds, ...(emptied > 0 && { emptied }) },
        null,
        2,
      ),
    );
  } else {
    out.print(describeRetry(rows, options));
    for (const id of unknownIds) out.print(`  '${id}' is no failed message${emptied > 0 ? ' that can be sent' : ''}`);
    if (emptied > 0)
      out.print(
        `${emptied} rows are refused: they lost their message when they were first sent. Delete them. To send events again in future, set OUTBOX_CLEAR_SENT=off in the service and the relay.`,
      );
    noteOutcome(run, 'change');
  }
  return unknownIds.length + emptied > 0 ? exitCode.findings : exitCode.ok;
}

function describeRetry(rows: number, { write = false, toRecovery = false }: OpsRun['options']): string {
  if (toRecovery) return `${rows} messages ${write ? 'were' : 'would be'} handed to recovery.`;
  return `${rows} failed messages ${write ? 'are pending again' : 'would become pending'}.`;
}

/** Refuses what can't be the id of a message. */
export function assertUuid(id: string): void {
  if (/^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i.test(id)) return;
  throw new UsageError(`'${id}' is not the id of a message: a UUID is expected.`, {
    code: 'bad-id',
    hint: "'outboxify ops failed' lists the ids.",
  });
}

function selectionOf({ ids, type, all, toRecovery = false }: OpsRun['options']): RetrySelection {
  if (ids.length === 0 && type === undefined && all !== true) {
    throw new UsageError('Nothing is named that is to be retried.', {
      code: 'nothing-selected',
      hint: "Give ids, '--type <message-type>' or '--all'; 'outboxify ops failed' lists the messages.",
    });
  }
  ids.forEach(assertUuid);
  if (ids.length > 0 && all === true)
    throw new UsageError("Ids and '--all' contradict each other.", {
      code: 'contradiction',
      hint: 'Give one of the two.',
    });
  return { ids: ids.length === 0 ? null : ids, type: type ?? null, toRecovery };
}
