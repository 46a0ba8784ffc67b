import type { Reading } from './frontend.js';

/** Returns null for what must not be reused: whether a file can be parsed may depend on the stack that is left, and facts may nest deeper than they can be written. */
export function toJson(reading: Reading): string | null {
  if ('skipped' in reading && reading.skipped.reason === 'unparsable') return null;
  try {
    return JSON.stringify(reading);
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}

/** Returns null if the bytes cannot be read. */
export function fromJson(file: string, bytes: Buffer): Reading | null {
  try {
    const reading = JSON.parse(bytes.toString()) as Reading;
    if ('skipped' in reading) return reading;
    // A table without a prototype comes back with one.
    const declarations = Object.assign(Object.create(null) as object, reading.facts.declarations);
    return { ...reading, facts: { ...reading.facts, file, declarations } };
  } catch {
    return null;
  }
}

/** In UTF-16 code units. A larger file is data or generated code: parsing it costs seconds and finds nothing. */
const LARGEST_SOURCE = 1_500_000;

/** Returns the reading of a file that is too large to parse, or null. */
export function skipIfTooLarge(file: string, { length }: string): Reading | null {
  if (length <= LARGEST_SOURCE) return null;
  const message = `'${file}' has ${length} characters: passed over as generated code.`;
  return { skipped: { file, reason: 'too-large', message } };
}
