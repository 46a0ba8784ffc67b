// Restores a value that `pack` has prepared for a row.

import type { Escaped } from './delivery.js';

export function unpack(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value)) return value.map(unpack);
  if ('@' in value) return restore(value as Escaped);
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, unpack(field)]));
}

function restore(escaped: Escaped): unknown {
  switch (escaped['@']) {
    case 'bytes':
      return Buffer.from(escaped.value, 'base64');
    case 'utf16':
      return Buffer.from(escaped.value, 'base64').toString('utf16le');
    case 'date':
      return new Date(Number(escaped.value));
    case 'number':
      return Number(escaped.value);
    case 'bigint':
      return BigInt(escaped.value);
    case 'entries':
      return Object.fromEntries(unpack(escaped.value) as [string, unknown][]);
    default:
      throw new TypeError(`its delivery has a value of an unknown kind: ${JSON.stringify(escaped)}`);
  }
}
