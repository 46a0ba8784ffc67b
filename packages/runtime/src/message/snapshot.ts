// Helps the buses copy a call's arguments, and escape the values that a JSON column would change.

import type { Escaped } from './delivery.js';

export type Fields = Readonly<Record<string, unknown>>;

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}

/** Whether a JSON column can hold a string: it refuses NUL and half of a surrogate pair. */
export function isStorable(text: string): boolean {
  return !text.includes('\0') && !/[\ud800-\udfff]/u.test(text);
}

/** Returns a deep copy that serializes as the value does now. An object with `toJSON` is replaced by its result. */
export function snapshot<T>(value: T): T {
  return copy(value, new Map()) as T;
}

/** Older typings of Node do not let a Buffer pass as a Uint8Array. */
export function copyBytes(bytes: ArrayLike<number>): Buffer {
  const copied = Buffer.alloc(bytes.length);
  copied.set(bytes);
  return copied;
}

function copy(value: unknown, copies: Map<object, unknown>): unknown {
  if (!isObject(value)) return value;
  if (copies.has(value)) return copies.get(value);
  if (Buffer.isBuffer(value)) return copyBytes(value);
  if (value instanceof Uint8Array) return value.slice();
  if (value instanceof Date) return new Date(value.getTime());
  if (value instanceof String || value instanceof Number || value instanceof Boolean) return value.valueOf();
  const { toJSON } = value;
  if (typeof toJSON === 'function') {
    const json: unknown = toJSON.call(value);
    return isObject(json) ? copyFields(json, Array.isArray(json) ? [] : {}, copies) : json;
  }
  if (value instanceof Map) return new Map(copy(Array.from(value), copies) as [unknown, unknown][]);
  if (value instanceof Set) return new Set(copy(Array.from(value), copies) as unknown[]);
  const target = Array.isArray(value)
    ? new Array<unknown>(value.length)
    : (Object.create(Object.getPrototypeOf(value) as object | null) as object);
  copies.set(value, target);
  return copyFields(value, target, copies);
}

/** Defines the fields, because an assignment would run the prototype's setters. */
function copyFields(source: Fields, target: object, copies: Map<object, unknown>): object {
  for (const [name, field] of Object.entries(source)) setField(target, name, copy(field, copies));
  return target;
}

export function setField(target: object, name: string, value: unknown): void {
  if (!(name in target)) return void ((target as Record<string, unknown>)[name] = value);
  Object.defineProperty(target, name, { value, enumerable: true, configurable: true, writable: true });
}

/** Whether PostgreSQL and MySQL both return a JSON number unchanged. MySQL can change the last digits of a long fraction. */
export function isStorableNumber(text: string): boolean {
  const value = Number(text);
  if (String(value) !== text || !/^[-\d.]+$/.test(text)) return false;
  return Number.isSafeInteger(value) || text.replace(/\D/g, '').length <= 15;
}

/** Returns headers or options as JSON that a database keeps unchanged. The relay reverses this. */
export function pack(value: unknown): unknown {
  if (typeof value === 'string')
    return isStorable(value) ? value : escaped('utf16', Buffer.from(value, 'utf16le').toString('base64'));
  if (typeof value === 'number') return isStorableNumber(String(value)) ? value : escaped('number', String(value));
  if (typeof value === 'bigint') return escaped('bigint', String(value));
  if (!isObject(value)) return value;
  if (value instanceof Uint8Array) return escaped('bytes', Buffer.from(value).toString('base64'));
  if (value instanceof Date) return escaped('date', String(value.getTime()));
  if (Array.isArray(value)) return value.map(pack);
  const entries = Object.entries(value).filter(([, field]) => field !== undefined && typeof field !== 'function');
  if (entries.every(([name]) => name !== '@' && isStorable(name)))
    return Object.fromEntries(entries.map(([name, field]) => [name, pack(field)]));
  return { '@': 'entries', value: entries.map(pack) };
}

function escaped(kind: Exclude<Escaped['@'], 'entries'>, value: string): Escaped {
  return { '@': kind, value };
}
