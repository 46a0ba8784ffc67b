import type { WriteEffect } from '../../domain/effects.js';
import type { Value } from '../../domain/values.js';
import type { Call } from '../../interpreter/calls.js';

/** What a write says about the row, as far as its columns tell it. */
export function changeOf(
  call: Call,
  sql: string | null,
): Pick<WriteEffect, 'isSighting' | 'isUpkeep' | 'marksNothing'> {
  const columns = columnsSet(call, sql);
  const areAll = (meant: RegExp): boolean => columns.length > 0 && columns.every((name) => meant.test(name));
  return {
    ...(areAll(SIGHTING) ? { isSighting: true } : {}),
    ...(areAll(UPKEEP) || forgetsExpired(call, sql) ? { isUpkeep: true } : {}),
    ...(marksNothing(call, sql) ? { marksNothing: true } : {}),
  };
}

/** When something was last used, `update({ where: { id }, data: { lastUsed: new Date() } })`, or that a task runs right now: `{ running: true }`. */
const SIGHTING =
  /^(?:last_?(?:used|seen|active|accessed)(?:_?(?:at|on|date|time))?|(?:is_?)?running(?:_?since)?|heartbeat(?:_?at)?)$/i;
/** What is counted, renewed or checked whenever somebody asks for a row. */
const UPKEEP =
  /^(?:last_?\w+|views?|hits|visits|downloads|\w*counts?|\w*tokens?|\w*expir\w*|(?:updated|seen|synced|fetched|checked|accessed|refreshed|cached)_?(?:at|on)?)$/i;

/** The columns that a call sets, or its SQL where that is an `UPDATE`. */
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

/** Whether a call deletes what has expired. */
function forgetsExpired({ method, args }: Call, sql: string | null): boolean {
  if (sql !== null) return /^\s*delete\b[^]*expir/i.test(sql);
  return (
    /^(?:delete|remove|destroy)/i.test(method ?? '') &&
    args.some((arg) => arg.kind === 'object' && namesWithin(arg.fields).some((name) => /expir/i.test(name)))
  );
}

/** Words by which columns say what has become of a row, as a relay or a worker notes it: `sent_at`, `status`. When it was changed last says nothing. */
const MARKS =
  /stat(?:us|e)|sen[dt]|publish|emit|dispatch|deliver|notif|process|handle|relay|forward|queue|sync|export|done|complet|finish|clos|attempt|retr|tries|lock|claim|lease|error|fail|remind|alert|announc|expire|archiv|active|enabled|phase|stage|step|flag|version|(?<!(?:updated|modified|changed)_?)_?at\b|\bis_?[a-zA-Z]/i;

/** Whether an update changes what a row is about, `price`, and nothing else: all of its columns are known. Of `update(id, changes)`, only the first argument need not be. */
function marksNothing({ args }: Call, sql: string | null): boolean {
  if (sql !== null) return /^\s*update\b/i.test(sql) && !MARKS.test(sql);
  const [first, ...others] = args;
  const isCondition = others.some((arg) => arg.kind === 'object' && arg.fields.has('where'));
  if (first === undefined || others.some(({ kind }) => kind === 'unknown') || (isCondition && first.kind !== 'object'))
    return false;
  const names = args.flatMap((arg) => (arg.kind === 'object' ? namesWithin(arg.fields) : []));
  return names.length > 0 && !names.some((name) => MARKS.test(name));
}

function namesWithin(fields: ReadonlyMap<string, Value>): readonly string[] {
  return [...fields].flatMap(([name, field]) => [name, ...(field.kind === 'object' ? field.fields.keys() : [])]);
}
