import type { Expression } from '../../ir/facts.js';

/** A place in a function. */
export interface Use {
  readonly file: string;
  /** Null: the top of the module. */
  readonly functionId: number | null;
  readonly start: number;
}

/** What one statement, or one call of an ORM, does with the rows of an outbox or inbox that the project made by hand. Columns are in snake_case. */
export interface Statement {
  readonly verb: 'select' | 'insert' | 'update' | 'delete';
  /** Table or entity as the code names it, in snake_case, without what only says that it is one (`OutboxMessageRepository` → `outbox_message`). */
  readonly table: string;
  /** The same, as it is written. */
  readonly written: string;
  readonly file: string;
  readonly line: number;
  /** Where it runs: the call, or the place that uses the text. */
  readonly at: Use;
  /** Columns that its condition names. Null: the code doesn't tell the whole condition. */
  readonly where: readonly string[] | null;
  /** Columns that the condition compares, with the literal, or `>` where what is above something is wanted. */
  readonly compared: ReadonlyMap<string, string | null>;
  /** Columns of the order. Null: not told. */
  readonly order: readonly string[] | null;
  /** Whether it stops after some rows. Null: not told. */
  readonly isLimited: boolean | null;
  /** Whether two that run at once get different rows: it skips what is locked, or takes the rows as it reads them. Null: not told. */
  readonly isClaim: boolean | null;
  /** The same SQL text also updates or deletes the rows that it reads. */
  readonly isPartOfWrite?: boolean;
  /** Columns that it writes, and what, where that is a literal. */
  readonly set: ReadonlyMap<string, string | null>;
  /** What becomes the payload of the row. */
  readonly payload: Expression | null;
  /** Whether a row that is there already is no error. */
  readonly isIdempotent: boolean;
  /** The SQL, when it is SQL; a part that is not known is `$name`. */
  readonly sql: string | null;
  /** What chooses the rows, where that is a query of its own: `DELETE … WHERE id IN (SELECT …)`. */
  readonly choosing?: string | null;
}

/** The states of an outbox row, by the names that such columns have. */
const STATE =
  /^(?:is_|has_been_)?(?:status|state|published|processed|sent|dispatched|delivered|handled|relayed|done|completed)(?:_(?:at|on|date|time|state|status))?$/;
/** When a row may be tried again, or until when it is somebody's. */
const DELAY =
  /^(?:available|visible|(?:next_|ready_to_)?(?:retry|attempt|try)(?:_after)?|not_before|scheduled(?:_for)?|locked|lock_expires|leased?|claimed)_?(?:at|after|on|until|date|time)?$/;
const ATTEMPTS =
  /^(?:attempts?|retries|tries|(?:attempt|retry|try|failure|delivery|error)_?(?:count|s|number|attempts)|(?:(?:started|finished|failed|delivery|publish|number_of)_)(?:attempts?|retries))$/;
const PAYLOAD = /^(?:event_|message_)?(?:payload|data|body|content)(?:_json)?$/;
const TYPE =
  /^(?:(?:event|message|aggregate)_)?(?:type|name|topic)$|^(?:topic|routing_key|exchange|destination|queue|channel|subject)$/;

/** When something happened. */
const TIME = /(?:^|_)(?:at|on|date|time|timestamp)$|^(?:created|updated|inserted|occurred|expires?|timestamp)(?:_|$)/;

export const isTime = (column: string): boolean => TIME.test(column);
export const isState = (column: string): boolean => STATE.test(column);
export const isDelay = (column: string): boolean => DELAY.test(column) && !ATTEMPTS.test(column);
export const isAttempts = (column: string): boolean => ATTEMPTS.test(column);
export const isPayload = (column: string): boolean => PAYLOAD.test(column);
export const isType = (column: string): boolean => TYPE.test(column);

/** Whether a value of a state says that the event is with the broker. */
export function isDone(column: string, value: string | null): boolean {
  if (!isState(column)) return false;
  if (value === null) return !/^(?:status|state)$/.test(column);
  if (/^(?:status|state)$/.test(column))
    return /^(?:\w*[_-])?(?:sent|published|processed|done|complete[d]?|delivered|dispatched|finished|success(?:ful)?)$/i.test(
      value,
    );
  return !/^(?:false|0|null|pending|new)$/i.test(value);
}

/** `availableAt`, `"available_at"`, `o.available_at` → `available_at`. */
export function snake(name: string): string {
  return name
    .replace(/["`[\]]/g, '')
    .split('.')
    .at(-1)!
    .replace(/([a-z\d])([A-Z])/g, '$1_$2')
    .replace(/([A-Z]+)([A-Z][a-z])/g, '$1_$2')
    .replaceAll('-', '_')
    .toLowerCase();
}

/** The table that a name stands for: of a table, an entity, a repository, or a model. */
export function tableName(name: string): string {
  const plain = snake(name).replace(
    /_?(?:repository|repo|model|entity|entities|table|collection|schema|dao|orm)$/g,
    '',
  );
  return plain === '' ? snake(name) : plain.replace(/(?<=[a-z]{3})s$/, '');
}
