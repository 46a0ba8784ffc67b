// The single values of messages and commits, each with its place.
import { oncePerObject } from '../core/memo.js';
import type { Commit, Message, Write } from './events.js';
import { readSqlCells, type Cell } from './sql-cells.js';

export interface Leaf {
  /** Such as `order.items.0.id`. */
  readonly path: string;
  /** The last name of the path, and the one before it. */
  readonly key: string;
  readonly owner: string;
  readonly value: string;
}

/** A value of a write. Its path is the same in each run, and has the verb, the table and the column. */
export interface Slot extends Leaf {
  readonly write: Write;
}

export interface ReadMessage {
  /** Its destination and name. */
  readonly label: string;
  readonly body: readonly Leaf[];
  /** Those of the body and of the headers, and the ids that stand within their texts. */
  readonly leaves: readonly Leaf[];
}

export interface ReadCommit {
  readonly byValue: ReadonlyMap<string, readonly Slot[]>;
  readonly byPath: ReadonlyMap<string, string>;
  /** Each value that has parts, such as JSON, as a set of `key=value`. */
  readonly documents: readonly { readonly write: Write; readonly entries: ReadonlySet<string> }[];
}

const maxDepth = 12;

/** A value that two rows do not share by chance. A time is none: a relay may give a message a new one. */
export function isLongId(value: string): boolean {
  return value.length >= 8 && value.length <= 200 && /\d/.test(value) && !/\s|^\d{4}-\d\d-\d\d/.test(value);
}

export const toEntry = ({ key, value }: Leaf): string => `${key}=${value}`;

export const readMessage = oncePerObject(({ destination, name, body: given, headers, jobId }: Message): ReadMessage => {
  const parsed = parseText(given);
  // Nest wraps a message, and gives it its name there.
  const { pattern, data } = Object(parsed) as { pattern?: unknown; data?: unknown };
  const isWrapped = typeof pattern === 'string' && data !== undefined;
  const body = listLeaves(isWrapped ? data : parsed, { path: '', key: '', owner: '' });
  const ownId = jobId !== undefined && isLongId(jobId) ? jobId : undefined;
  const all = [...body, ...listLeaves({ ...Object(headers), jobId: ownId }, { path: '#', key: '', owner: '' })];
  const within = all.flatMap((leaf) =>
    (leaf.value.length > 2_000 ? [] : leaf.value.split(/[^\w-]+/))
      .map((value, at) => ({ ...leaf, path: `${leaf.path}#${at}`, value }))
      .filter(({ value }) => value !== leaf.value && isLongId(value)),
  );
  const label = [...new Set([destination, isWrapped ? pattern.replace(/[^.:/]*\d[^.:/]*/g, '*') : name])];
  return { label: label.filter(Boolean).join('/'), body, leaves: [...all, ...within] };
});

export const readCommit = oncePerObject(({ writes }: Commit): ReadCommit => {
  const counts = new Map<string, number>();
  const cells = writes.flatMap((write) =>
    listCells(write).map(({ column, value, side }) => {
      // Prisma orders its columns anew in each process, so a position would not do.
      const place = `${write.verb} ${write.table} ${side} ${column}`;
      counts.set(place, (counts.get(place) ?? 0) + 1);
      const root = { path: `${place} ${counts.get(place)}`, key: column, owner: write.table };
      const leaves = listLeaves(value, root);
      return { write, leaves, isDocument: side === 'given' && leaves.some(({ path }) => path !== root.path) };
    }),
  );
  const slots = cells.flatMap(({ write, leaves }) => leaves.map((leaf) => ({ ...leaf, write })));
  return {
    byValue: Map.groupBy(slots, ({ value }) => value),
    byPath: new Map(slots.map(({ path, value }) => [path, value])),
    documents: cells
      .filter(({ isDocument }) => isDocument)
      .map(({ write, leaves }) => ({ write, entries: new Set(leaves.map(toEntry)) })),
  };
});

function listCells(write: Write): readonly (Cell & { readonly side: 'given' | 'returned' })[] {
  const toCells = (rows: unknown): readonly Cell[] =>
    [rows].flat().flatMap((row) => Object.entries(Object(row)).map(([column, value]) => ({ column, value })));
  const given = write.sql === undefined ? toCells(write.parameters) : readSqlCells(write);
  return [
    ...given.map((cell) => ({ ...cell, side: 'given' as const })),
    ...toCells(write.rows).map((cell) => ({ ...cell, side: 'returned' as const })),
  ];
}

function listLeaves(given: unknown, place: Omit<Leaf, 'value'>, depth = 0): readonly Leaf[] {
  const value = parseText(given);
  if (value == null || typeof value === 'boolean' || depth > maxDepth) return [];
  if (typeof value !== 'object') return [{ ...place, value: String(value) }];
  return Object.entries(value).flatMap(([name, inner]) => {
    const names = Array.isArray(value) || name.startsWith('$') ? place : { key: name, owner: place.key };
    return listLeaves(inner, { ...names, path: `${place.path}.${name}` }, depth + 1);
  });
}

/** Returns what a text holds in JSON, also in base64 or hex, or the properties that PHP has serialized. Else the argument. */
function parseText(value: unknown): unknown {
  if (typeof value !== 'string') return value;
  if (/^[Oa]:\d+:/.test(value)) {
    const properties = value.replace(/\\0|\0/g, ' ').matchAll(/(\w+)\\?";(?:i:(\d+)|s:\d+:\\?"([^"\\]*))/g);
    return [...properties].map(([, key = '', number, text]) => ({ [key]: number ?? text }));
  }
  const encoding = /^(?:eyJ|W3si)/.test(value) ? 'base64' : /^7b22/i.test(value) ? 'hex' : 'utf8';
  const text = Buffer.from(value, encoding).toString();
  try {
    return /^\s*[[{"]/.test(text) ? JSON.parse(text) : value;
  } catch {
    return value;
  }
}
