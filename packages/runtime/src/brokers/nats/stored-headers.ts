// Copies a row's stored headers into the headers object of a NATS client.

import type { Fields } from '../shared/stored-message.js';

export interface NatsHeaders {
  append(name: string, value: string): void;
}

export function fillHeaders<Headers extends NatsHeaders>(headers: Headers, fields: Fields): Headers {
  for (const [name, values] of Object.entries(fields))
    for (const value of [values].flat()) headers.append(name, String(value));
  return headers;
}
