import { escapeControlCharacters } from '../core/control-characters.js';

/** Text on one line. */
export function text(value: string): string {
  return escapeControlCharacters(value.replace(/\s+/g, ' ')).replace(/[<>]/g, (sign) => `\\${sign}`);
}

/** A code span on one line. */
export function code(value: string): string {
  const line = escapeControlCharacters(value.replace(/[\u0000-\u001f\u007f-\u009f\u2028\u2029]+/g, ' '));
  const longest = Math.max(0, ...(line.match(/`+/g) ?? []).map(({ length }) => length));
  const fence = '`'.repeat(longest + 1);
  return longest === 0 ? `${fence}${line}${fence}` : `${fence} ${line} ${fence}`;
}
