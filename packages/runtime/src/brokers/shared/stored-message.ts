// Decodes the body, headers and options of an outbox row, for the relay and for recovery. It reverses
// `captured-message`.

import type { Delivery } from '../../message/delivery.js';
import { restoreText } from '../../message/key-order.js';
import type { CapturedOutboxMessage } from '../../message/outbox-message.js';
import { unpack } from '../../message/unpack.js';
import { compactJson } from './compact-json.js';

export type Fields = Readonly<Record<string, unknown>>;

/** Returns the body of a captured message as the broker gets it, or null if it has none. */
export function contentOf({ payload, delivery: { encoding, keyOrder } }: CapturedOutboxMessage): Buffer | null {
  if (encoding === 'none') return null;
  if (encoding === 'json')
    return Buffer.from(keyOrder === undefined ? compactJson(payload) : restoreText(payload, keyOrder));
  const text: unknown = JSON.parse(payload);
  if (typeof text !== 'string' || (encoding !== 'text' && encoding !== 'base64'))
    throw new TypeError(`its payload does not have the encoding '${String(encoding)}'`);
  return Buffer.from(text, encoding === 'text' ? 'utf8' : 'base64');
}

/** Like `contentOf`, for a broker whose messages always have a body. */
export function bytesOf(message: CapturedOutboxMessage): Buffer {
  return contentOf(message) ?? Buffer.alloc(0);
}

/** Returns the body for a client that serializes it itself. */
export function valueOf(message: CapturedOutboxMessage): unknown {
  const content = contentOf(message);
  if (content === null) return undefined;
  const { given } = message.delivery;
  return given === 'buffer' ? content : given === 'string' ? content.toString() : JSON.parse(content.toString());
}

export function headersOf({ headers }: Delivery): Fields {
  return unpack(headers ?? {}) as Fields;
}

export function optionsOf({ options }: Delivery): Fields {
  return unpack(options ?? {}) as Fields;
}

export function storedKeyOf({ key, keyEncoding }: Delivery): string | Buffer | null {
  return key === undefined ? null : keyEncoding === 'base64' ? Buffer.from(key, 'base64') : key;
}

/** Returns the milliseconds that are left of a message's delay, or null if it had none. */
export function delayOf({ dueAt }: Delivery): number | null {
  return dueAt === undefined ? null : Math.max(0, dueAt - Date.now());
}

/** Returns the options of a job of Bull or BullMQ. The delay that is left counts from now, so the caller's timestamp is dropped with it. */
export function jobOptionsOf(delivery: Delivery): Fields {
  const delay = delayOf(delivery);
  const options = optionsOf(delivery);
  return delay === null ? options : { ...without(options, 'timestamp'), delay };
}

export function without(fields: Fields, omitted: string): Fields {
  return Object.fromEntries(Object.entries(fields).filter(([name]) => name !== omitted));
}
