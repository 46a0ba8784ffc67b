import { createHash } from 'node:crypto';

const CHECKSUM = /^sha256:[\da-f]{32}$/;

/**
 * Returns the checksum of a generated file. It ignores most of what formatters change, so that a run of one does not count
 * as an edit. Records store it: a change here makes every file look edited.
 */
export function checksumOf(text: string): string {
  const bare = text
    .replace(/^\uFEFF?(?:\/\* eslint.*\*\/\s*)+/, '')
    .replace(/[\s;]+/g, '')
    .replace(/\\?['"]/g, "'")
    .replace(/,(?=[)\]}>])|(?<=[=:<(])\|/g, '')
    .replace(/\((\w+)\)=>/g, '$1=>');
  // JavaScript for old Node has parentheses that formatters drop. No other generated file has `void 0`.
  const kept = text.includes('void 0') ? bare.replace(/[()]/g, '') : bare;
  return `sha256:${createHash('sha256').update(kept).digest('hex').slice(0, 32)}`;
}

export function isChecksum(recorded: unknown): recorded is string {
  return typeof recorded === 'string' && CHECKSUM.test(recorded);
}
