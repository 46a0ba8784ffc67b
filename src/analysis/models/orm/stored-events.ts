import { OUTBOX } from '../../../core/finding.js';
import type { Heuristic } from '../../../core/heuristic.js';
import type { PublishEffect, WriteEffect } from '../../domain/effects.js';
import { alternatives, type ExternalValue, type Value } from '../../domain/values.js';
import {
  EVENT_BODY_COLUMN,
  EVENT_TABLE,
  EVENT_TABLE_BODY_COLUMN,
  EVENT_TABLE_TYPE_COLUMN,
  EVENT_TYPE_COLUMN,
  ROW_STORING_OPERATION,
} from '../../heuristics/outboxes.js';
import type { Call } from '../../interpreter/calls.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { UNKNOWN_ROUTE } from '../bus/publishes.js';
import { isCalledOutbox, isEventQueue } from '../bus/relays.js';
import { busState } from '../bus/state.js';

interface Columns {
  /** Those that say which event a row is. */
  readonly kind: Heuristic;
  /** Those that hold what it tells. */
  readonly body: Heuristic;
}

/** Chats, notices and logs have a type and a text, too: only a table whose name tells of events may have just these. */
const OF_EVENTS: Columns = {
  kind: EVENT_TABLE_TYPE_COLUMN,
  body: EVENT_TABLE_BODY_COLUMN,
};
const OF_ANY: Columns = {
  kind: EVENT_TYPE_COLUMN,
  body: EVENT_BODY_COLUMN,
};

/** Columns that an `INSERT` names. */
const INSERTED = /\binsert\s+into\s+[^\s(]+\s*\(([^)]*)\)/i;

/** A row lies at most this deep in what a call is given: `create({ data: [{ type, payload }] })`. */
const DEEPEST = 3;

/** Whether some value is a row for a table that holds an event, by its columns, or has one in it. */
export function holdsEvent({ program }: InterpreterState, table: string, values: readonly Value[]): boolean {
  const isHolding = (value: Value, depth: number): boolean => {
    if (value.kind === 'instance')
      return hasEventColumns(
        table,
        program.classFact(value.ref).fields.map(({ name }) => name),
      );
    if (value.kind === 'object' && hasEventColumns(table, [...value.fields.keys()])) return true;
    const inner = value.kind === 'array' ? value.items : value.kind === 'object' ? [...value.fields.values()] : [];
    return depth < DEEPEST && inner.flatMap(alternatives).some((each) => isHolding(each, depth + 1));
  };
  return values.flatMap(alternatives).some((value) => isHolding(value, 0));
}

function hasEventColumns(table: string, names: readonly string[]): boolean {
  const { kind, body } = isCalledOutbox(table) || EVENT_TABLE.test(table) ? OF_EVENTS : OF_ANY;
  return names.some((name) => kind.test(name)) && names.some((name) => body.test(name));
}

/** Whether a call spells out a row that holds an event: that one is new, whatever the call is named. One that a relay saves was read before. */
export function isNewEvent(table: string, values: readonly Value[]): boolean {
  return values
    .flatMap(alternatives)
    .some(
      (value) =>
        (value.kind === 'object' && hasEventColumns(table, [...value.fields.keys()])) ||
        (value.kind === 'instance' && value.isNew === true && isCalledOutbox(table)),
    );
}

interface Stored {
  readonly write: WriteEffect;
  readonly receiver: ExternalValue;
  readonly call: Call;
  readonly sql: string | null;
}

/** The event that a write stores, by the columns of its row. Whether anybody publishes the rows of that table, is known when all code was run. */
export function storedEvent(
  state: InterpreterState,
  frame: Frame,
  { write, receiver, call, sql }: Stored,
): PublishEffect | undefined {
  if (write.target === null) return undefined;
  const columns =
    sql === null ? null : (INSERTED.exec(sql)?.[1] ?? '').split(',').map((column) => column.replace(/["'`\s]/g, ''));
  const isRow = sql === null ? ROW_STORING_OPERATION.test(write.operation) : write.isInsert === true;
  const isEvent =
    (isRow && isCalledOutbox(write.target)) ||
    (columns === null
      ? receiver.hasEvent === true || holdsEvent(state, write.target, call.args)
      : hasEventColumns(write.target, columns));
  if (isEvent) busState(state).eventTables.add(write.target);
  else if (!isRow || !isEventQueue(write.target)) return undefined;
  return {
    kind: 'publish',
    publisher: frame.home,
    span: write.span,
    line: write.line,
    awaited: write.awaited,
    bus: OUTBOX,
    transport: 'same-database',
    database: write.database,
    joins: write.transaction,
    ...(write.isHandedIn ? { isHandedIn: true, handleParameter: write.handleParameter } : {}),
    destination: write.target,
    route: UNKNOWN_ROUTE,
    isRequest: false,
    isCommand: false,
    message: null,
    messageParameter: null,
    event: null,
  };
}
