import { createHash } from 'crypto';

export const maxNameLength = 255;

/** Returns the id as its column can hold it. One that has to be changed ends in a hash, so that different ids stay different. */
export function toAggregateId(value: string | number | null | undefined): string {
  const isMissing = value === undefined || value === null || Number.isNaN(value);
  if (isMissing) throw new TypeError(`Cannot store an event: its aggregateId is ${String(value)}.`);
  const text = String(value);
  if (text === '') throw new TypeError('Cannot store an event: its aggregateId has no characters.');
  if (text.length <= maxNameLength && isStorable(text)) return text;
  const hash = createHash('sha256').update(text, 'utf16le').digest('hex');
  return [...text.slice(0, maxNameLength - hash.length)].filter(isStorable).join('') + hash;
}

/** Returns false for a string with NUL or an unpaired surrogate, which PostgreSQL cannot store. */
export function isStorable(value: unknown): boolean {
  return typeof value !== 'string' || (!value.includes('\0') && !/[\ud800-\udfff]/u.test(value));
}
