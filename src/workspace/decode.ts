import { readFileSync } from 'node:fs';

/** By the byte order mark, as TypeScript's compiler tells it. PowerShell saves files in UTF-16. */
function findEncoding(bytes: Buffer): 'UTF-8' | 'UTF-16LE' | 'UTF-16BE' {
  const mark = bytes.toString('hex', 0, 2);
  if (mark === 'fffe') return 'UTF-16LE';
  return mark === 'feff' ? 'UTF-16BE' : 'UTF-8';
}

/**
 * Returns the text that the tool works on, with its byte order mark. As in Node, a byte that is not UTF-8 becomes U+FFFD.
 * A lone CR becomes LF, which leaves offsets and line numbers as they are.
 */
export function decode(bytes: Buffer): string {
  return new TextDecoder(findEncoding(bytes), { ignoreBOM: true }).decode(bytes).replace(/\r(?!\n)/g, '\n');
}

/** Says why the decoded text of a file, written as UTF-8, would not have the file's bytes. Returns null if it would. */
export function explainLostBytes(file: string, bytes: Buffer): string | null {
  const text = decode(bytes);
  if (bytes.equals(Buffer.from(text))) return null;
  const encoding = findEncoding(bytes);
  if (encoding !== 'UTF-8') return `'${file}' is in ${encoding}, and outboxify writes only UTF-8.`;
  if (text.includes('\uFFFD'))
    return `'${file}' is in Latin-1 or another legacy encoding, and outboxify writes only UTF-8.`;
  return `'${file}' has lines that end with a CR alone, and outboxify writes only LF and CRLF.`;
}

export const ENCODING_HINT = 'Save the file as UTF-8, with LF or CRLF, and run the command again.';

/** Reads a text file. Throws what `readFileSync` throws. */
export function readTextFile(absolute: string): string {
  return decode(readFileSync(absolute));
}
