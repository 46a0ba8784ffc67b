import { changesRows, isStatement } from '../../sql/statements.js';
import { alternatives, mayVary, union, UNKNOWN, varying, type Value } from './values.js';

/** A text of which nothing is known. */
const ANY_TEXT: Value = { kind: 'template', text: '${}' };
/** A part of a statement that may be more texts than this counts as not known. */
const MOST_TEXTS = 12;

function textOf(value: Value): string | null {
  return value.kind === 'string' ? value.value : value.kind === 'template' ? value.text : null;
}

/** Whether a value may be a statement of SQL. */
export function mayBeStatement(value: Value): boolean {
  return alternatives(value).some((each) => isStatement(textOf(each) ?? ''));
}

/** Whether a value may be a statement that changes rows. */
export function mayBeChange(value: Value): boolean {
  return alternatives(value).some((each) =>
    (each.kind === 'external' ? (each.sql ?? []) : [textOf(each) ?? '']).some(
      (text) => isStatement(text) && changesRows(text),
    ),
  );
}

/** One of these values. Beside a statement, what is not known may be any other statement. */
export function either(...values: readonly Value[]): Value {
  const all = union(...values);
  return values.length > 1 && values.some(({ kind }) => kind === 'unknown') && mayBeStatement(all)
    ? union(all, ANY_TEXT)
    : all;
}

/** The text of some parts, one after the other: a statement in each form that it may have, other texts in one. */
export function concatenated(parts: readonly Value[], separator = ''): Value {
  const between = (text: string, index: number): string => (index === 0 ? text : separator + text);
  const known = parts.every(({ kind }) => kind === 'string');
  const whole = parts.map((part, index) => between(textOf(part) ?? '${}', index)).join('');
  if (known) return parts.some(mayVary) ? varying({ kind: 'string', value: whole }) : { kind: 'string', value: whole };
  if (parts.every((part) => part.kind !== 'union' && part.kind !== 'external'))
    return { kind: 'template', text: whole };
  let forms = [''];
  parts.forEach((part, index) => {
    const texts = formsOf(part);
    const next = forms.flatMap((form) => texts.map((text) => form + between(text, index)));
    forms = next.length <= MOST_TEXTS ? next : forms.map((form) => `${form}${between('${}', index)}`);
  });
  const statements = [...new Set(forms)].filter(isStatement);
  return statements.length === 0
    ? { kind: 'template', text: whole }
    : union(...statements.map((text): Value => ({ kind: 'template', text })));
}

/** What a part of a text may be; of SQL in the SQL of others, its own. */
function formsOf(part: Value): readonly string[] {
  return [
    ...new Set(
      alternatives(part).flatMap((each) =>
        each.kind === 'external' && each.sql !== undefined ? each.sql : [textOf(each) ?? '${}'],
      ),
    ),
  ];
}

/** What becomes of parts with a `+` between: a statement, or else nothing that is known. */
export function statementOf(parts: readonly Value[]): Value {
  const text = concatenated(parts);
  return mayBeStatement(text) ? text : UNKNOWN;
}

/** What a place holds that is given another value: that, or still the statement that it held, or a text that is not known. */
export function besides(known: Value | undefined, value: Value): Value {
  if (known?.kind === 'unknown') return varying(value);
  return known !== undefined && mayBeStatement(known) ? either(known, value) : value;
}

/** What a method of a text, or of a list of them, makes of it; null: not known. */
export function madeOfText(value: Value, method: string | null, args: readonly Value[]): Value | null {
  if (method === 'join' && value.kind === 'array' && value.items.length > 0) {
    const [separator] = args;
    const joined = statementOf([
      concatenated(value.items, separator === undefined ? ',' : (textOf(separator) ?? '${}')),
    ]);
    return joined.kind === 'unknown' ? null : joined;
  }
  if (method !== null && SAME.has(method) && mayBeStatement(value)) return value;
  return method !== null && JOINS.has(method) && mayBeStatement(value) ? concatenated([value, ...args]) : null;
}

/** Methods that put more behind a text, or a template of SQL: `` sql`UPDATE `.append(table) ``. */
const JOINS = new Set(['concat', 'append']);
/** Methods that leave a text what it is to a database. */
const SAME = new Set([
  'trim',
  'trimStart',
  'trimEnd',
  'toString',
  'valueOf',
  'normalize',
  'toLowerCase',
  'toUpperCase',
]);
