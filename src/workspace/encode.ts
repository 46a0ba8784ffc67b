import { ToolError } from '../core/errors.js';
import { alignLineEnds } from '../core/line-ends.js';
import { decodeExactly, encodingOf } from './decode.js';

/** The inverse of `decode`: returns the bytes of a file's new text, in the encoding and with the lone CRs of its old bytes. */
export function encodeLike(original: Buffer, text: string, file: string): Buffer {
  const exact = withCarriageReturns(decodeExactly(original), text);
  const encoding = encodingOf(original);
  const [foreign] = (encoding === 'latin1' ? /[^\0-\xff]/u.exec(exact) : null) ?? [];
  if (foreign !== undefined) {
    throw new ToolError(
      `'${file}' is not UTF-8, and Latin-1 cannot hold the character '${foreign}'. No file was changed.`,
      {
        code: 'file-encoding',
        hint: 'Save the file as UTF-8 and run the command again.',
        file,
      },
    );
  }
  return encoding === 'utf16be' ? Buffer.from(exact, 'utf16le').swap16() : Buffer.from(exact, encoding);
}

function withCarriageReturns(original: string, text: string): string {
  if (!/\r(?!\n)/.test(original)) return text;
  return alignLineEnds(original, text)
    .map(({ content, end, inherited }) => content + (end === '\n' && inherited === '\r' ? inherited : end))
    .join('');
}
