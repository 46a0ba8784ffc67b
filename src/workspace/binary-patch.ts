import { createHash } from 'node:crypto';
import { deflateSync } from 'node:zlib';

const base85 = '0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz!#$%&()*+-;<=>?@^_`{|}~';
/** The letter that starts a line tells how many bytes it holds: `A` is 1 and `z` is 52. */
const lengthLetters = base85.slice(10, 62);

/** Returns the body of a git binary patch that replaces one file's bytes. It follows the `diff --git` line. */
export function toBinaryPatch(before: Buffer, after: Buffer): string {
  const compressed = deflateSync(after);
  let lines = '';
  for (let start = 0; start < compressed.length; start += lengthLetters.length) {
    const chunk = compressed.subarray(start, start + lengthLetters.length);
    lines += `${lengthLetters.charAt(chunk.length - 1)}${toBase85(chunk)}\n`;
  }
  return `index ${blobId(before)}..${blobId(after)}\nGIT binary patch\nliteral ${after.length}\n${lines}\n`;
}

function toBase85(bytes: Buffer): string {
  const padded = Buffer.concat([bytes], Math.ceil(bytes.length / 4) * 4);
  let text = '';
  for (let start = 0; start < padded.length; start += 4) {
    const word = padded.readUInt32BE(start);
    for (const power of [4, 3, 2, 1, 0]) text += base85.charAt(Math.floor(word / 85 ** power) % 85);
  }
  return text;
}

function blobId(bytes: Buffer): string {
  return createHash('sha1').update(`blob ${bytes.length}\0`).update(bytes).digest('hex');
}
