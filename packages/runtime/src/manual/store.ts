// The explicit form: a handler passes its own transaction to `store`, and needs no scope.

import { expectEvent } from '../brokers/direct-publish.js';
import { isStorable, maxNameLength, toAggregateId } from '../message/aggregate-id.js';
import { isUuid } from '../message/integration-event.js';
import type { IntegrationEvent } from '../message/integration-event.js';
import { insertRows } from '../store/rows.js';
import { inTransaction, isActive } from '../store/shared/database.js';
import type { Database, Transaction } from '../store/shared/database.js';
import type { OutboxRow } from '../store/shared/types.js';
import { needsTransaction } from '../store/update-rows.js';
import { notConfirmed, noteSent } from '../core/sends/mark-sent.js';

/** The message type and the aggregate that `store` saves with an event. */
export interface OutboxEntry {
  /** Message type: the key of its route in `routes.ts`. */
  readonly type: string;
  /** The kind of thing that the event is about, such as `order`. */
  readonly aggregateType: string;
  /** The id of that thing. It is also the default partition or ordering key. */
  readonly aggregateId: string | number;
  /** At `dual-publish`: the database in which `noteSend` records that the direct publish has succeeded. */
  readonly noteSendIn?: Database;
}

/**
 * Stores an event in the outbox, in the caller's transaction: it is published if and only if that transaction commits.
 * Throws without an active transaction. Never commits.
 */
export async function store(transaction: Transaction, event: IntegrationEvent, entry: OutboxEntry): Promise<void> {
  await storeAll(transaction, [{ event, ...entry }]);
}

/** Like `store`, for several events. It keeps their order, and uses as few statements as possible. Roll back if it throws. */
export async function storeAll(
  transaction: Transaction,
  entries: readonly (OutboxEntry & { readonly event: IntegrationEvent })[],
): Promise<void> {
  const [first] = entries;
  if (first === undefined) return;
  if (!transaction || !(await isActive(transaction))) {
    throw new Error(
      `Cannot store '${first.type}': no transaction is active. Pass the one that saves the state; after an error in it, roll it back.`,
    );
  }
  await insertRows(transaction, entries.map(toRow));
  for (const { event, noteSendIn } of entries) if (noteSendIn !== undefined) noteWhenSent(event.eventId, noteSendIn);
}

function noteWhenSent(id: string, database: Database): void {
  expectEvent(id, () =>
    noteSent(database, [id], (work) =>
      needsTransaction ? inTransaction(database, work) : work(database as unknown as Transaction),
    ),
  );
}

function toRow({
  event,
  type,
  aggregateType,
  aggregateId,
  noteSendIn,
}: OutboxEntry & { readonly event: IntegrationEvent }): OutboxRow {
  assertName('type', type);
  assertName('aggregateType', aggregateType);
  const note = noteSendIn === undefined ? {} : { note: notConfirmed };
  return {
    ...note,
    id: event.eventId,
    aggregateType,
    aggregateId: toAggregateId(aggregateId),
    type,
    payload: serialise(event, type),
  };
}

/** A JavaScript caller can pass any value. */
function assertName(field: string, value: string | number | bigint | null | undefined): void {
  const refuse = (why: string): TypeError => new TypeError(`Cannot store an event: its ${field} ${why}.`);
  if (value === undefined || value === null || Number.isNaN(value)) throw refuse(`is ${String(value)}`);
  const text = String(value);
  if (text.length === 0 || text.length > maxNameLength)
    throw refuse(`has ${text.length} characters, 1 to ${maxNameLength} are allowed`);
  if (!isStorable(text)) throw refuse('has a NUL character or half of a surrogate pair');
}

function serialise(event: IntegrationEvent, type: string): string {
  const refuse = (why: string): TypeError => new TypeError(`Cannot store '${type}': ${why}`);
  if (!isUuid(event.eventId)) throw refuse("its 'eventId' is not a UUID. Make the event with integrationEvent().");
  let text: string | undefined;
  try {
    text = JSON.stringify(event);
  } catch (error) {
    throw refuse(`it is not JSON (${error instanceof Error ? error.message : String(error)}).`);
  }
  const parsed: unknown = text === undefined ? undefined : JSON.parse(text);
  if (text === undefined || typeof parsed !== 'object' || parsed === null || Array.isArray(parsed))
    throw refuse('it is not a JSON object.');
  if ((parsed as { eventId?: unknown }).eventId !== event.eventId) throw refuse("its toJSON() loses the 'eventId'.");
  return text;
}
