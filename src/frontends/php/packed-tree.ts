/** A syntax tree as a few bytes for each node. It travels with a file's facts, so that planning need not parse the file again. */
import { createHash } from 'node:crypto';
import { oncePerText } from '../../core/memo.js';
import type { PackedTree, Range } from '../../ir/facts.js';
import { visitNodes, type PhpNode, type PhpTree } from './syntax.js';

/** A number is written in base 32, lowest digit first, in characters that JSON does not escape. */
const LAST_DIGIT = 0x28;
const OTHER_DIGIT = 0x5d;

let buffer = Buffer.allocUnsafe(1 << 16);

/** Packs a tree that has no errors. */
export function packTree({ text, root, comments }: PhpTree): PackedTree {
  const ids = new Map<string | null, number>();
  let length = 0;
  const write = (value: number): void => {
    if (length + 8 > buffer.length) buffer = Buffer.concat([buffer], buffer.length * 2);
    let rest = value;
    for (; rest >= 32; rest >>>= 5) buffer[length++] = OTHER_DIGIT + (rest & 31);
    buffer[length++] = LAST_DIGIT + rest;
  };
  const writeName = (name: string | null): void => write(ids.get(name) ?? ids.set(name, ids.size).size - 1);
  write(comments.length);
  for (const { start, end } of comments) [start, end].forEach(write);
  let previous = 0;
  visitNodes(root, ({ type, field, start, end, children }) => {
    writeName(type);
    writeName(field);
    write(start - previous);
    write(end - start);
    write(children.length);
    previous = start;
  });
  return { digest: digestOf(text), names: [...ids.keys()].join('\n'), numbers: buffer.toString('latin1', 0, length) };
}

type OpenNode = PhpNode & { readonly children: PhpNode[] };

/** Returns null if the tree is of another text. */
export function unpackTree({ digest, names, numbers }: PackedTree, text: string): PhpTree | null {
  if (digest !== digestOf(text)) return null;
  const table = names.split('\n').map(intern);
  let at = 0;
  const read = (): number => {
    for (let value = 0, shift = 0; ; shift += 5) {
      const code = numbers.charCodeAt(at++);
      if (code >= OTHER_DIGIT) value |= (code - OTHER_DIGIT) << shift;
      else return value | ((code - LAST_DIGIT) << shift);
    }
  };
  const comments = Array.from({ length: read() }, (): Range => ({ start: read(), end: read() }));
  // Each node is listed once for each child that it still lacks. Recursion would overflow on a long concatenation.
  const waiting: OpenNode[] = [];
  let start = 0;
  const readNode = (parent: OpenNode | null): PhpNode => {
    const type = table[read()] ?? '';
    const field = table[read()] || null;
    start += read();
    const node: OpenNode = { type, field, start, end: start + read(), children: [], parent };
    for (let count = read(); count > 0; count -= 1) waiting.push(node);
    return node;
  };
  const root = readNode(null);
  for (let parent = waiting.pop(); parent !== undefined; parent = waiting.pop()) parent.children.push(readNode(parent));
  return { text, root, comments, errors: [] };
}

/** V8 interns a property's name, and then compares it with a literal by address. */
const intern = oncePerText((name) => Object.keys({ [name]: true })[0] ?? name);

function digestOf(text: string): string {
  return createHash('sha1').update(text).digest('base64');
}
