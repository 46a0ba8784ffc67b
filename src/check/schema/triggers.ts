import type { LiveTable, LiveTrigger } from '../../sql/live.js';
import { specFor } from '../../sql/tables.js';

/** The triggers that `relay --cdc` writes: a connector reads the log, and the row may go. */
const ofConnector = /_outbox_(?:delete|copy)$/;

/** What a trigger does to a row that somebody else has written; null: nothing that matters. */
export function harmOf(table: LiveTable, trigger: LiveTrigger): string | null {
  const body = withoutComments(trigger.body);
  const writes = trigger.events.includes('insert') || trigger.events.includes('update');
  if (!writes || ofConnector.test(trigger.name)) return null;
  const isForAll = !/tg_op/i.test(body);
  if (trigger.timing === 'before' && /\breturn\s+null\b|\braise\s*\(\s*ignore\s*\)/i.test(body))
    return 'passes rows over without an error';
  if (trigger.timing === 'before' && isForAll && /\breturn\s+old\b/i.test(body))
    return 'returns the old row in the place of the new one';
  if (refuses(body)) return 'refuses what is written';
  if (
    trigger.events.includes('insert') &&
    new RegExp(String.raw`\bdelete\s+from\s+(?:only\s+)?(?:\S+\.)?["\x60]?${table.name}\b`, 'i').test(body)
  )
    return 'deletes rows that have just been stored';
  const changed = assignments(table, body).find((each) => changes(table, { ...trigger, body }, each));
  return changed === undefined ? null : `changes '${changed.column}' of what is written`;
}

/** Whether it ends with an error for every row, or for one that takes a status which the relay gives. */
function refuses(body: string): boolean {
  const errors = [
    ...body.matchAll(/\braise\s+exception\b|\braise\s*\(\s*(?:abort|fail|rollback)\b|\bsignal\s+sqlstate\b/gi),
  ];
  return errors.some(({ index }) => {
    const before = body.slice(0, index);
    const condition = /\b(?:if|elsif|elseif|when)\b((?:(?!\bend\s+(?:if|case)\b|\belse\b)[^])*)$/i.exec(before)?.[1];
    if (condition === undefined) return !/\b(?:if|when|where)\b/i.test(body);
    return /^[^;]*\bnew\.["`]?status["`]?\s*(?:=|in\s*\()[^;]*'(?:pending|sent|failed)'[^;]*\bthen\b/i.test(condition);
  });
}

/** Whether all that is deleted stays. */
export function keepsRows({ timing, events, body }: LiveTrigger): boolean {
  const code = withoutComments(body);
  return (
    timing === 'before' &&
    events.includes('delete') &&
    events.length === 1 &&
    /\breturn\s+null\b|\braise\s*\(\s*ignore\s*\)/i.test(code) &&
    !/\b(?:if|when|case)\b/i.test(code)
  );
}

/** What the relay gives a new value: here the old one is a change, too. */
const ofRelay: readonly string[] = ['status', 'attempts', 'available_at'];
const clock = /^(?:now|clock_timestamp|current_timestamp|statement_timestamp|sysdate)\b[\s()\d]*$/i;
/** What a new row has anyway. */
const beginnings: Readonly<Record<string, RegExp>> = {
  status: /^'pending'/,
  attempts: /^0\b/,
  occurred_at: clock,
  available_at: clock,
};

function changes(
  table: LiveTable,
  { timing, events, body }: LiveTrigger,
  { column, value, isOfNew }: Assignment,
): boolean {
  if (table.role === 'inbox') return column === 'event_id' || column === 'consumer';
  if (column === 'status' && /^'(?!pending')/.test(value)) return true;
  // Another row may well be changed, and a row that is already written is no longer changed by NEW.
  if (isOfNew ? timing !== 'before' : !/\bid["`]?\s*=\s*new\./i.test(value)) return false;
  const isOurs = specFor('outbox', table.columns).columns.some(({ name, nullable }) => name === column && !nullable);
  const isFilledIn = new RegExp(
    String.raw`\bnew\.["\x60]?${column}["\x60]?\s+is\s+null\b|^(?:coalesce|ifnull)\s*\(\s*new\.["\x60]?${column}\b`,
    'i',
  );
  if (!isOurs || isFilledIn.test(body) || isFilledIn.test(value)) return false;
  // Code that asks for the kind of statement may do so for the sake of the others.
  const isForUpdate = events.includes('update') && !/\btg_op\b/i.test(body);
  if (!isForUpdate && beginnings[column]?.test(value) === true) return false;
  if (column === 'status') return /^(?:'|old\.)/i.test(value);
  // An UPDATE that gives an event another time has a rule of its own.
  if (column === 'occurred_at' && events.includes('update')) return false;
  return ofRelay.includes(column) || !/^old\./i.test(value);
}

/** Whether an UPDATE of a row gives the column a new value, whatever the statement says. */
export function isReset(table: LiveTable, trigger: LiveTrigger, column: string): boolean {
  if (!trigger.events.includes('update')) return false;
  const body = withoutComments(trigger.body);
  // The extension's own function takes the column as an argument.
  return (
    new RegExp(String.raw`^moddatetime\b.*\b${column}\b`).test(body) ||
    assignments(table, body).some((each) => each.column === column && !/^old\./i.test(each.value))
  );
}

interface Assignment {
  readonly column: string;
  readonly value: string;
  /** Whether it is the row on its way into the table that is changed, and not one that is there. */
  readonly isOfNew: boolean;
}

/** Columns that the code sets: `NEW.status := …`, `SET NEW.status = …`, `UPDATE outbox SET status = …`. A comparison is none. */
function assignments({ name }: LiveTable, body: string): Assignment[] {
  const ofNew = /(?:^|[;,]|\b(?:begin|then|else|loop|set))\s*new\.["`]?(\w+)["`]?\s*:?=\s*([^;,]*)/gi;
  const ofTable = new RegExp(
    String.raw`\bupdate\s+(?:\S+\.)?["\x60]?${name}["\x60]?\s+set\s+["\x60]?(\w+)["\x60]?\s*=\s*([^;]*)`,
    'gi',
  );
  const intoNew = [...body.matchAll(/\bselect\s+([^;]*?)\s+into\s+(?:strict\s+)?new\.["`]?(\w+)/gi)].map(
    ([, value = '', column = '']) => ({ column: column.toLowerCase(), value: value.trim(), isOfNew: true }),
  );
  return [
    ...intoNew,
    ...[ofNew, ofTable].flatMap((pattern) =>
      [...body.matchAll(pattern)].map(([, column = '', value = '']) => ({
        column: column.toLowerCase(),
        value: value.trim(),
        isOfNew: pattern === ofNew,
      })),
    ),
  ];
}

function withoutComments(body: string): string {
  return body.replace(/--[^\n]*|\/\*[^]*?\*\//g, ' ').trim();
}
