import type { Heuristic } from '../../../core/heuristic.js';
import type { WriteEffect } from '../../domain/effects.js';
import type { Value } from '../../domain/values.js';
import {
  DELETE_OPERATION,
  EXPIRY_COLUMN,
  EXPIRY_STATEMENT,
  LAST_SEEN_COLUMN,
  UPKEEP_COLUMN,
} from '../../heuristics/bookkeeping.js';
import { STATUS_COLUMN } from '../../heuristics/outboxes.js';
import type { Call } from '../../interpreter/calls.js';

/** Classifies a write by its columns: a last-seen update (`isSighting`), housekeeping (`isUpkeep`), or no status set (`setsNoStatus`). */
export function classifyWrite(
  call: Call,
  sql: string | null,
): Pick<WriteEffect, 'isSighting' | 'isUpkeep' | 'marksNothing'> {
  const columns = columnsSet(call, sql);
  const areAll = (pattern: Heuristic): boolean => columns.length > 0 && columns.every((name) => pattern.test(name));
  return {
    ...(areAll(LAST_SEEN_COLUMN) ? { isSighting: true } : {}),
    ...(areAll(UPKEEP_COLUMN) || deletesExpiredRows(call, sql) ? { isUpkeep: true } : {}),
    ...(setsNoStatus(call, sql) ? { marksNothing: true } : {}),
  };
}

/** Returns the columns in the `SET` clause of an `UPDATE` or, without SQL, the keys of the last object argument or of its `data`, `$set` or `$inc`. */
function columnsSet({ args }: Call, sql: string | null): readonly string[] {
  if (sql !== null)
    return [
      ...(/^\s*update\s[^]*?\sset\s([^]*?)(?:\swhere\s|$)/i.exec(sql)?.[1] ?? '').matchAll(
        /(?:^|,)\s*["'`]?(\w+)["'`]?\s*=/g,
      ),
    ].map(([, name]) => name as string);
  const last = args.findLast(({ kind }) => kind === 'object');
  const fields = last?.kind === 'object' ? last.fields : new Map<string, Value>();
  const inner = fields.get('data') ?? fields.get('$set') ?? fields.get('$inc');
  return [...(inner?.kind === 'object' ? inner.fields : fields).keys()];
}

/** Whether a call deletes expired rows. */
function deletesExpiredRows({ method, args }: Call, sql: string | null): boolean {
  if (sql !== null) return EXPIRY_STATEMENT.test(sql);
  return (
    DELETE_OPERATION.test(method ?? '') &&
    args.some((arg) => arg.kind === 'object' && namesWithin(arg.fields).some((name) => EXPIRY_COLUMN.test(name)))
  );
}

/** True if all of an update's columns are known and none is a status, as in `update(id, { price })`. The first argument may be unknown. */
function setsNoStatus({ args }: Call, sql: string | null): boolean {
  if (sql !== null) return /^\s*update\b/i.test(sql) && !STATUS_COLUMN.test(sql);
  const [first, ...others] = args;
  const isCondition = others.some((arg) => arg.kind === 'object' && arg.fields.has('where'));
  if (first === undefined || others.some(({ kind }) => kind === 'unknown') || (isCondition && first.kind !== 'object'))
    return false;
  const names = args.flatMap((arg) => (arg.kind === 'object' ? namesWithin(arg.fields) : []));
  return names.length > 0 && !names.some((name) => STATUS_COLUMN.test(name));
}

function namesWithin(fields: ReadonlyMap<string, Value>): readonly string[] {
  return [...fields].flatMap(([name, field]) => [name, ...(field.kind === 'object' ? field.fields.keys() : [])]);
}
