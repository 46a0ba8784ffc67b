import { isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';

export type Encoding = 'utf8' | 'utf16le' | 'utf16be' | 'latin1';

/** UTF-16 needs a byte order mark. Whatever else is not UTF-8 is taken as Latin-1, which keeps every byte. */
export function encodingOf(bytes: Buffer): Encoding {
  if (isUtf8(bytes)) return 'utf8';
  const mark = bytes.length % 2 === 0 ? bytes.readUInt16BE(0) : null;
  if (mark === 0xfffe) return 'utf16le';
  return mark === 0xfeff ? 'utf16be' : 'latin1';
}

/** Returns exactly the characters of a file, with its byte order mark and its line ends. */
export function decodeExactly(bytes: Buffer): string {
  const encoding = encodingOf(bytes);
  return encoding === 'utf16be' ? Buffer.from(bytes).swap16().toString('utf16le') : bytes.toString(encoding);
}

/** Returns the text that the tool works on. A lone CR becomes LF, which leaves offsets and line numbers as they are. */
export function decode(bytes: Buffer): string {
  return decodeExactly(bytes).replace(/\r(?!\n)/g, '\n');
}

export function isBinary(bytes: Buffer): boolean {
  return !isUtf8(bytes) && decodeExactly(bytes).includes('\0');
}

/** Reads a text file in any supported encoding. Throws what `readFileSync` throws. */
export function readTextFile(absolute: string): string {
  return decode(readFileSync(absolute));
}
