// Helps the buses add the event id to a message body, and encode the body for the `payload` column.

import type { Delivery } from './delivery.js';
import { isCopiedId } from './event-id.js';
import { findKeyOrder } from './key-order.js';
import { copyBytes, isObject, isStorable, setField, snapshot } from './snapshot.js';
import type { Fields } from './snapshot.js';

/** A body as the broker gets it. */
export type Content = string | Buffer;

/** A body as a row holds it. */
export interface StoredBody extends Pick<Delivery, 'encoding' | 'given' | 'keyOrder'> {
  readonly payload: string;
}

/** At most this many bytes are added to a message by its id, in the body and in headers together. */
export const idBytes = 200;

export function isContent(value: unknown): value is string | Uint8Array {
  return typeof value === 'string' || value instanceof Uint8Array;
}

/**
 * Returns a copy of a body. If it is a JSON object without an `eventId`, the id is spliced in and all other bytes stay.
 * A null id adds nothing. An `eventId` that was copied from another message is replaced by `replacement`, which takes no more room.
 */
export function contentWithId(content: string, id: string | null, replacement?: string | null): string;
export function contentWithId(content: Buffer | Uint8Array, id: string | null, replacement?: string | null): Buffer;
export function contentWithId(content: Content | Uint8Array, id: string | null, replacement?: string | null): Content;
export function contentWithId(
  content: Content | Uint8Array,
  id: string | null,
  replacement: string | null = id,
): Content {
  if (typeof content !== 'string') {
    const bytes = copyBytes(content);
    const text = textOf(bytes);
    return text === null ? bytes : Buffer.from(contentWithId(text, id, replacement));
  }
  const fields = replacement === null ? null : parseObject(content);
  if (fields !== null && isCopiedField(fields['eventId'])) return replaceId(content, String(replacement));
  if (id === null || fields === null || 'eventId' in fields) return content;
  const end = content.lastIndexOf('}');
  return `${content.slice(0, end)}${Object.keys(fields).length === 0 ? '' : ','}"eventId":"${String(id)}"${content.slice(end)}`;
}

function isCopiedField(value: unknown): boolean {
  return typeof value === 'string' && isCopiedId(value);
}

/** Replaces the object's own `eventId`. The same id in another field, or deeper down, is a reference and stays. */
function replaceId(json: string, id: string): string {
  const tokens = /["{}[\]]/g;
  let depth = 0;
  let result = '';
  let copied = 0;
  for (let match = tokens.exec(json); match !== null; match = tokens.exec(json)) {
    if (match[0] !== '"') {
      depth += match[0] === '{' || match[0] === '[' ? 1 : -1;
      continue;
    }
    const end = (tokens.lastIndex = endOfString(json, match.index));
    const gap =
      depth === 1 && JSON.parse(json.slice(match.index, end)) === 'eventId'
        ? /^\s*:\s*(?=")/.exec(json.slice(end))?.[0]
        : undefined;
    if (gap === undefined) continue;
    result += `${json.slice(copied, end)}${gap}"${id}"`;
    copied = tokens.lastIndex = endOfString(json, end + gap.length);
  }
  return result + json.slice(copied);
}

/** Like `contentWithId`, for a client that serializes the body itself. */
export function valueWithId(value: unknown, id: string | null, replacement: string | null = id): unknown {
  if (typeof value === 'string' || Buffer.isBuffer(value)) return contentWithId(value, id, replacement);
  const copy = snapshot(value);
  if (!isObject(copy) || Object.prototype.toString.call(copy) !== '[object Object]') return copy;
  const given: unknown = Object.getOwnPropertyDescriptor(copy, 'eventId')?.value;
  const eventId = given === undefined ? id : isCopiedField(given) ? replacement : null;
  if (eventId !== null) setField(copy, 'eventId', eventId);
  return copy;
}

/** Returns the fields of a JSON object, or null for any other text. */
export function parseObject(text: string): Fields | null {
  return /^\s*\{/.test(text) ? (parse(text) as Fields | null) : null;
}

/** Chooses the most readable encoding from which the body's own bytes can be restored. */
export function storeContent(content: Content | null): StoredBody {
  if (content === null) return { payload: '{}', encoding: 'none' };
  const text = typeof content === 'string' ? content : textOf(content);
  if (text === null || !isStorable(text))
    return {
      payload: JSON.stringify((typeof content === 'string' ? Buffer.from(content) : content).toString('base64')),
      encoding: 'base64',
    };
  const value = /^[{[]/.test(text) ? parse(text) : null;
  const keyOrder = value === null ? null : findKeyOrder(value, text);
  if (keyOrder === null) return { payload: JSON.stringify(text), encoding: 'text' };
  return { payload: text, encoding: 'json', keyOrder };
}

/** Like `storeContent`, for a client that serializes the body itself. */
export function storeValue(value: unknown): StoredBody {
  if (Buffer.isBuffer(value)) return { ...storeContent(value), given: 'buffer' };
  if (typeof value === 'string' && isStorable(value)) return { ...storeContent(value), given: 'string' };
  return storeContent(toJson(value) ?? null);
}

/** `JSON.stringify`, with an error that says what failed. */
export function toJson(value: unknown): string | undefined {
  try {
    return JSON.stringify(value);
  } catch (error) {
    const reason = error instanceof Error ? error.message : String(error);
    const text = `Cannot store a message in the outbox: its body is not JSON (${reason}).`;
    throw Object.assign(new TypeError(text), { cause: error });
  }
}

/** Returns null for bytes that are not UTF-8. */
export function textOf(bytes: Buffer): string | null {
  const text = bytes.toString();
  // Invalid bytes are decoded as U+FFFD, so only a text with that character can differ.
  return !text.includes('\ufffd') || Buffer.from(text).toString('latin1') === bytes.toString('latin1') ? text : null;
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

function endOfString(json: string, start: number): number {
  let at = start + 1;
  while (json[at] !== '"') at += json[at] === '\\' ? 2 : 1;
  return at + 1;
}
