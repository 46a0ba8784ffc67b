// Reads the argument that an adapter points to with an `ArgumentPath`: a position, or a property of an options object.
// `{ argument: 0, property: 'topic' }` is the topic of `send({ topic })`. A library object keeps its constructor's options in `extra`.
import type { ArgumentPath } from '../../adapters/adapter.js';
import type { Expression } from '../../ir/facts.js';
import { alternatives, UNKNOWN, type Value } from '../domain/values.js';
import type { Call } from './calls.js';

/** Returns the abstract value of the argument at a path. */
export function argument(call: Pick<Call, 'args'>, path: ArgumentPath): Value {
  return argumentsAt(call, path)[0] ?? UNKNOWN;
}

/** Returns the values at a path: one per message if the argument is an array of messages. */
function argumentsAt(call: Pick<Call, 'args'>, path: ArgumentPath): readonly Value[] {
  if (typeof path === 'number') return [call.args[path] ?? UNKNOWN];
  const object = call.args[path.argument];
  if (object?.kind === 'array') return fieldsOf(object.items, path.property);
  const fields = object?.kind === 'object' ? object.fields : object?.kind === 'external' ? object.extra : null;
  const value = fields == null ? undefined : fieldAt(fields, path.property);
  if (value !== undefined) return [value];
  // In a batch, each message names its own destination.
  const list =
    fields === null || fields === undefined ? undefined : [...fields.values()].find((field) => field.kind === 'array');
  return list?.kind === 'array' ? fieldsOf(list.items, path.property) : [];
}

/** Returns a field by name or by dotted path, such as `target.address`. */
function fieldAt(fields: ReadonlyMap<string, Value>, property: string): Value | undefined {
  const dot = property.indexOf('.');
  if (dot < 0) return fields.get(property);
  const inner = fields.get(property.slice(0, dot));
  return inner?.kind === 'object' ? fieldAt(inner.fields, property.slice(dot + 1)) : undefined;
}

function fieldsOf(items: readonly Value[], name: string): readonly Value[] {
  return items
    .flatMap(alternatives)
    .flatMap((item) => (item.kind === 'object' ? [item.fields.get(name) ?? UNKNOWN] : []));
}

/** Returns the expression at a path, if it is written at the call site. */
export function expressionAt({ fact }: Call, path: ArgumentPath): Expression | null {
  return writtenAt(fact.args, path);
}

/** Returns the expression at a path of these arguments, or null. */
export function writtenAt(args: readonly Expression[], path: ArgumentPath): Expression | null {
  if (typeof path === 'number') return args[path] ?? null;
  const object = args[path.argument];
  return object?.kind === 'object' ? (object.properties.find((p) => p.name === path.property)?.value ?? null) : null;
}

/** True if the call passes the property at a path, inline or in the argument's value. Always true for a position. */
export function isArgumentPresent(call: Call, path: ArgumentPath): boolean {
  if (typeof path === 'number' || expressionAt(call, path) !== null) return true;
  const object = call.args[path.argument];
  const fields = object?.kind === 'object' ? object.fields : object?.kind === 'external' ? object.extra : null;
  return fields?.has(path.property) === true;
}

/** Returns all possible strings at the first path that has any. `${}` marks an unknown part. */
export function allTexts(call: Pick<Call, 'args'>, paths: readonly ArgumentPath[]): readonly string[] {
  for (const path of paths) {
    const texts =
      typeof path === 'number'
        ? statementsIn(argument(call, path))
        : textsOfFields(call.args[path.argument] ?? UNKNOWN, path.property);
    if (texts.length > 0) return texts;
  }
  return [];
}

/** Returns the SQL of a string, a prepared statement or an array of them: `db.batch([db.prepare('INSERT …'), …])`. */
function statementsIn(arg: Value): readonly string[] {
  return alternatives(arg).flatMap((value) => {
    if (value.kind === 'array') return value.items.flatMap(statementsIn);
    return value.kind === 'external' ? (value.sql ?? []) : (nonEmptyText(value) ?? []);
  });
}

/** Returns the possible strings in a field of an object, with `${}` for an unknown one. Empty if none is known. */
function textsOfFields(arg: Value, name: string): readonly string[] {
  const texts = alternatives(arg).flatMap((object) => {
    const field =
      object.kind === 'object'
        ? object.fields.get(name)
        : object.kind === 'external'
          ? object.extra?.get(name)
          : undefined;
    return field === undefined ? [] : alternatives(field).map(nonEmptyText);
  });
  return texts.some((text) => text !== null) ? texts.map((text) => text ?? '${}') : [];
}

/** Returns the text of a string or template; null if it is empty or another kind of value. */
function nonEmptyText(value: Value): string | null {
  const text = value.kind === 'string' ? value.value : value.kind === 'template' ? value.text : '';
  return text === '' ? null : text;
}

/** Returns the first string at these paths that has a known letter or digit. */
export function textOf(call: Pick<Call, 'args'>, paths: readonly ArgumentPath[]): string | null {
  return textsOf(call, paths)[0] ?? null;
}

/** Like `textOf`, but returns one string per message of a batch, without duplicates. */
export function textsOf(call: Pick<Call, 'args'>, paths: readonly ArgumentPath[]): readonly string[] {
  for (const path of paths) {
    const texts = argumentsAt(call, path).flatMap((value) => firstText(value) ?? []);
    if (texts.length > 0) return [...new Set(texts)];
  }
  return [];
}

/** True if the known parts of a string contain a letter or digit. */
function hasKnownText(text: string): boolean {
  return /[\p{L}\p{N}]/u.test(text.replaceAll('${}', ''));
}

function firstText(arg: Value): string | null {
  for (const value of alternatives(arg)) {
    const text = value.kind === 'string' ? value.value : value.kind === 'template' ? value.text : null;
    if (text !== null && hasKnownText(text)) return text;
  }
  return null;
}
