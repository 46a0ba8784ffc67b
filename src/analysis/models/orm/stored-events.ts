/** Recognises writes that store an event in a table, such as a project's own outbox. */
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
  /** Matches the column that holds the event's type. */
  readonly kind: Heuristic;
  /** Matches the column that holds the event's payload. */
  readonly body: Heuristic;
}

/** Chats, notices and logs also have a type and a text, so these looser patterns apply only to tables named like event tables. */
const LOOSE_COLUMNS: Columns = {
  kind: EVENT_TABLE_TYPE_COLUMN,
  body: EVENT_TABLE_BODY_COLUMN,
};
const STRICT_COLUMNS: Columns = {
  kind: EVENT_TYPE_COLUMN,
  body: EVENT_BODY_COLUMN,
};

/** Columns that an `INSERT` names. */
const INSERTED = /\binsert\s+into\s+[^\s(]+\s*\(([^)]*)\)/i;

/** Maximum nesting depth of a row in an argument: `create({ data: [{ type, payload }] })`. */
const MAX_ROW_DEPTH = 3;

/** Whether any value is, or contains, a row with the columns of an event. */
export function holdsEvent({ program }: InterpreterState, table: string, values: readonly Value[]): boolean {
  const isHolding = (value: Value, depth: number): boolean => {
    if (value.kind === 'instance')
      return hasEventColumns(
        table,
        program.classFact(value.ref).fields.map(({ name }) => name),
      );
    if (value.kind === 'object' && hasEventColumns(table, [...value.fields.keys()])) return true;
    const inner = value.kind === 'array' ? value.items : value.kind === 'object' ? [...value.fields.values()] : [];
    return depth < MAX_ROW_DEPTH && inner.flatMap(alternatives).some((each) => isHolding(each, depth + 1));
  };
  return values.flatMap(alternatives).some((value) => isHolding(value, 0));
}

function hasEventColumns(table: string, names: readonly string[]): boolean {
  const { kind, body } = isCalledOutbox(table) || EVENT_TABLE.test(table) ? LOOSE_COLUMNS : STRICT_COLUMNS;
  return names.some((name) => kind.test(name)) && names.some((name) => body.test(name));
}

/** Whether the arguments construct an event row, which is an insert whatever the method's name. By contrast, a relay saves rows that it has read. */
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

/** Returns a publish if the write stores an event, judged by its columns. Whether a relay sends the rows is decided after the analysis. */
export function storedEvent(
  state: InterpreterState,
  frame: Frame,
  { write, receiver, call, sql }: Stored,
): PublishEffect | undefined {
  if (write.target === null) return undefined;
  const columns =
    sql === null ? null : (INSERTED.exec(sql)?.[1] ?? '').split(',').map((column) => column.replace(/["'`\s]/g, ''));
  const storesRow = sql === null ? ROW_STORING_OPERATION.test(write.operation) : write.isInsert === true;
  const isEvent =
    (storesRow && isCalledOutbox(write.target)) ||
    (columns === null
      ? receiver.hasEvent === true || holdsEvent(state, write.target, call.args)
      : hasEventColumns(write.target, columns));
  if (isEvent) busState(state).eventTables.add(write.target);
  else if (!storesRow || !isEventQueue(write.target)) return undefined;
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
