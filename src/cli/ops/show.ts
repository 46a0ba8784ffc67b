import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { describeType } from '../../ops/message-name.js';
import { printable } from '../../report/text.js';
import type { Receipt, StoredMessage } from '../../ops/show.js';
import type { OpsRun } from './index.js';
import { assertUuid } from './retry.js';

/** `ops show <id>`: all that the tables of this database know of one event. */
export async function runShow({ context: { out }, options, database }: OpsRun): Promise<ExitCode> {
  const id = idOf(options.ids);
  const inbox = (await database.has('inbox')) ? await database.inbox() : null;
  // The database of a subscriber may have the inbox alone.
  const outbox = inbox === null || (await database.has('outbox')) ? await database.outbox() : null;
  const message = outbox === null ? null : await outbox.readMessage(id);
  const receipts = inbox === null ? [] : await inbox.readReceipts(id);
  if (message === null && receipts.length === 0) {
    throw new UsageError(`Neither table has the event '${id}'.`, {
      code: 'unknown-event',
      hint: 'It was never committed here, or is purged. A subscriber with a database of its own has its inbox there.',
    });
  }
  out.print(options.format === 'json' ? toJson(message, receipts) : toText(message, receipts));
  return exitCode.ok;
}

function idOf(ids: readonly string[]): string {
  const [id, more] = ids;
  if (id === undefined || more !== undefined)
    throw new UsageError(`${ids.length} ids are given; 'show' takes one.`, {
      code: 'one-id-needed',
      hint: "'outboxify ops failed' lists ids; each event carries its own as 'eventId'.",
    });
  assertUuid(id);
  return id;
}

/** The payload goes in as it is stored: parsed and printed again, its long numbers would be others. */
function toJson(message: StoredMessage | null, receipts: readonly Receipt[]): string {
  const text = JSON.stringify(
    { action: 'show', outbox: message && { ...message, payload: null }, inbox: receipts },
    null,
    2,
  );
  return message === null
    ? text
    : text.replace(
        '"payload": null',
        () => `"payload": ${isJson(message.payload) ? message.payload : JSON.stringify(message.payload)}`,
      );
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function toText(message: StoredMessage | null, receipts: readonly Receipt[]): string {
  const lines =
    message === null
      ? ['outbox    no row of it']
      : [
          `event     ${message.id}  ${printable(describeType(message))}  ${printable(message.aggregateType)} ${printable(message.aggregateId)}`,
          `status    ${printable(message.status)}, ${message.attempts} failed attempts${message.status === 'pending' ? `, due at ${message.availableAt}` : ''}`,
          `stored    ${message.occurredAt}`,
          ...(message.sentAt === null ? [] : [`sent      ${message.sentAt}`]),
          ...(message.lastError === null ? [] : [`error     ${printable(message.lastError)}`]),
          `payload   ${printable(message.payload)}`,
        ];
  const received = receipts.map(
    ({ consumer, processedAt, duplicates }) =>
      `inbox     ${printable(consumer)}  ${processedAt}, ${duplicates} ${duplicates === 1 ? 'duplicate' : 'duplicates'} dropped`,
  );
  return [...lines, ...(received.length === 0 ? ['inbox     no consumer has it here'] : received)].join('\n');
}
