// Recognises a project's hand-written outbox tables, and their relays: the code that publishes the rows and marks them as sent.
import { OUTBOX } from '../../../core/finding.js';
import { applies, type DisabledHeuristics } from '../../../core/heuristic.js';
import { oncePerText } from '../../../core/memo.js';
import type { PublishEffect, WriteEffect } from '../../domain/effects.js';
import type { Occurrence, Pair } from '../../domain/occurrences.js';
import { alternatives, type Value } from '../../domain/values.js';
import {
  EVENT_QUEUE_TABLE,
  INSERT_OPERATION,
  OUTBOX_NAME,
  OUTBOX_RELAY,
  OUTBOX_WAKE_UP,
} from '../../heuristics/outboxes.js';
import { haveDifferentHandleParameters } from '../../interpreter/handle-parameters.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { busState } from './state.js';
import { FOR_UPDATE } from '../../../sql/statements.js';

const inserts = oncePerText((operation) => INSERT_OPERATION.test(operation));

/** Maximum depth to which a message's objects and lists are searched. */
const MAX_DEPTH = 3;

/** Records the tables whose rows or columns are in a published message, since the publisher may be their relay. */
export function noteRelayed(state: InterpreterState, message: readonly Value[], depth = 0): void {
  for (const value of message.flatMap(alternatives)) {
    if (value.kind === 'external' && value.type === 'Row' && value.target !== null)
      busState(state).relayed.add(value.target);
    else if (value.kind === 'unknown' && value.column !== undefined) busState(state).relayed.add(value.column);
    else if (depth < MAX_DEPTH && value.kind === 'array') noteRelayed(state, value.items, depth + 1);
    else if (depth < MAX_DEPTH && value.kind === 'object') noteRelayed(state, [...value.fields.values()], depth + 1);
  }
}

/** Whether the name of a table says that it is an outbox. */
export const isCalledOutbox = oncePerText((table) => OUTBOX_NAME.test(table));
const isNamedForRelay = oncePerText(OUTBOX_RELAY.test);

/** Whether a table is named like an event table or queue. "Events" may be concerts, so it counts only if workers claim its rows. */
export function isEventQueue(table: string): boolean {
  return EVENT_QUEUE_TABLE.test(table);
}

const CLAIMS = new RegExp(String.raw`${FOR_UPDATE}[^;]*\bskip\s+locked\b`, 'i');

/** Records a table whose rows a statement claims, so that no other worker gets them: `SELECT … FOR UPDATE SKIP LOCKED`. */
export function noteClaimed(state: InterpreterState, sql: string, table: string | null): void {
  const { claimed } = busState(state);
  if (table !== null && CLAIMS.test(sql)) claimed.add(table);
}

/** Whether a publish is a constant on a Redis channel. After an event is stored it is only a wake-up: a polling relay finds the event anyway. */
export function isWakeUpSignal({ effect: { bus, isConstant, isFleeting } }: Occurrence<PublishEffect>): boolean {
  return bus !== OUTBOX && isConstant === true && isFleeting === true;
}

/** Whether a message goes to a queue that is named for an outbox. After an event was stored, it too only wakes the relay. */
export function isSentToRelay(
  { effect: { bus, destination } }: Occurrence<PublishEffect>,
  disabled: DisabledHeuristics,
): boolean {
  return bus !== OUTBOX && destination !== null && applies(OUTBOX_WAKE_UP, destination, disabled);
}

/** The test for the project's own outbox tables, and the settings needed to recognise their relays. */
export interface Outboxes {
  readonly isOutbox: (table: string | null) => boolean;
  readonly isGenerated: InterpreterState['isGenerated'];
  readonly disabledHeuristics: DisabledHeuristics;
}

/** A table is an outbox if it is named like one, stores events and has its rows published, or is an event queue whose rows workers claim. */
export function outboxesOf(state: InterpreterState): Outboxes {
  const { relayed, eventTables, claimed } = busState(state);
  return {
    isGenerated: state.isGenerated,
    disabledHeuristics: state.disabledHeuristics,
    isOutbox: (table) =>
      table !== null &&
      (isCalledOutbox(table) ||
        (eventTables.has(table) && relayed.has(table)) ||
        (claimed.has(table) && isEventQueue(table))),
  };
}

/** How a write was recognised as a relay's. `known`: generated code, or a publish in a loop over the rows. `assumed`: by a name only. */
export type RelayMark = 'known' | 'assumed';

/** Returns how a write is recognised as a relay claiming or marking the outbox rows that it publishes. Null for other writes. */
export function findRelayMark(
  { isOutbox, isGenerated, disabledHeuristics }: Outboxes,
  { effect: write, stack }: Pick<Occurrence<WriteEffect>, 'effect' | 'stack'>,
  { effect, rows }: Occurrence<PublishEffect>,
): RelayMark | null {
  const { target } = write;
  // A relay sends the rows' content. A named in-process event is unrelated to the row that is saved next.
  if (effect.bus === OUTBOX || !changesRow(write) || (effect.transport === 'in-process' && effect.destination !== null))
    return null;
  if (target === null ? rows?.some(isOutbox) === true : rows?.includes(target) === true && isOutbox(target))
    return 'known';
  // The table is unknown for a flush or a computed name, so use the writing function's name: `OutboxRepository.markSent`.
  if (!isNamedForRelay(target ?? stack.at(-1)?.callee.name ?? '')) return null;
  if (isGenerated(write.span.file)) return 'known';
  return disabledHeuristics.has(OUTBOX_RELAY.id) ? null : 'assumed';
}

/** Whether a write changes or deletes rows that were there. */
export function changesRow({ operation, isInsert }: Pick<WriteEffect, 'operation' | 'isInsert'>): boolean {
  return isInsert !== true && !inserts(operation);
}

/** The context of a write: the publishes before it, and the loops around it. */
interface WriteContext {
  readonly publishes: readonly Occurrence<PublishEffect>[];
  /** The tables whose rows the enclosing loops iterate over. */
  readonly rows: readonly string[];
}

/** Returns the event that a write stores in an outbox. Null if there is none, or if a relay is marking it as sent. */
export function eventIn(
  { isOutbox }: Outboxes,
  write: WriteEffect,
  { publishes, rows }: WriteContext,
): PublishEffect | null {
  const { event, target } = write;
  if (event === undefined || target === null || !isOutbox(target)) return null;
  const isSent =
    rows.includes(target) ||
    publishes.some(
      (publish) => publish.effect.bus !== OUTBOX && (changesRow(write) || publish.rows?.includes(target) === true),
    );
  return isSent ? null : event;
}

/**
 * Whether an outbox event is presumably stored atomically: it shares a caller's transaction with the write (or is stored by the write's hook),
 * the write is to the same table, or the storage is one of several implementations, another of which may join the transaction.
 */
export function isStoredAtomically(pair: Pair): boolean {
  const { write, publish } = pair;
  if (publish.effect.bus !== OUTBOX) return false;
  if (
    publish.effect.isHandedIn === true &&
    (write.effect.isHandedIn || write.effect.isHooked === true) &&
    !haveDifferentHandleParameters(pair)
  )
    return true;
  return (
    write.effect.target === publish.effect.destination ||
    publish.stack.some((call, depth) => call.isGuess && call !== write.stack[depth])
  );
}
