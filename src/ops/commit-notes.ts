// Reads what Node's runtime notes in a row's `delivery`: whether the row committed with a write.
import { ofTypes, type OperatedTable } from './table.js';

/** How many rows of a type have the same note. */
export interface CommitCount {
  readonly type: string;
  /** The place of the handler's scope, as `file:line` with or without a column. */
  readonly scope: string;
  /** The function that opened the scope, as a stack trace names it. */
  readonly caller: string;
  /** Why the write committed earlier, or `no-write`. Null if the rows committed with a write. */
  readonly reason: string | null;
  /** The place of the call that caused that commit. */
  readonly at: string | null;
  readonly count: number;
}

export interface NoteGroup {
  readonly type: string;
  /** JSON text. */
  readonly note: unknown;
  readonly count: number | string;
}

export const rowStatuses = ['pending', 'sent', 'failed'] as const;

/** How many of the newest rows of each status are read. */
export const noteSample = 10_000;

export async function readNoteGroups(table: OperatedTable): Promise<readonly NoteGroup[]> {
  const { connection, name, live, words } = table;
  if (!live.columns.some((column) => column.name === 'delivery')) return [];
  const [own, types] = ofTypes(table);
  const parts = rowStatuses.map(
    (status) =>
      `SELECT * FROM (SELECT message_type, ${words.jsonField('delivery', 'commitNote')} AS note FROM ${name}
      WHERE status = '${status}' ORDER BY occurred_at DESC LIMIT ${noteSample}) AS ${status}`,
  );
  return connection.query<NoteGroup>(
    `SELECT message_type AS type, note, COUNT(*) AS count FROM (${parts.join(' UNION ALL ')}) AS newest
    WHERE note IS NOT NULL${own} GROUP BY message_type, note`,
    types,
  );
}

/** Returns the field of the figures, or none if no row has a note. */
export function toCommitFigures(groups: readonly NoteGroup[]): { readonly commits?: readonly CommitCount[] } {
  const commits = groups.flatMap(parseGroup).sort((one, other) => other.count - one.count);
  return commits.length === 0 ? {} : { commits };
}

/** Returns counts as the text that a record of figures keeps: on each line the count, the type and the note, between tabs. */
export function formatCommitCounts(commits: readonly CommitCount[]): string {
  return commits.map(({ count, type, ...note }) => [count, type, JSON.stringify(note)].join('\t')).join('\n');
}

export function parseCommitCounts(text: string): readonly CommitCount[] {
  return text.split('\n').flatMap((line) => {
    const [count = '', type = '', note] = line.split('\t');
    return Number(count) > 0 ? parseGroup({ count, type, note }) : [];
  });
}

function parseGroup({ type, note, count }: NoteGroup): readonly CommitCount[] {
  const toText = (value: unknown): string | null => (typeof value === 'string' ? value : null);
  try {
    const { scope, caller, reason, at } = JSON.parse(String(note)) as Readonly<Record<string, unknown>>;
    if (typeof scope !== 'string' || typeof caller !== 'string') return [];
    return [{ type, scope, caller, reason: toText(reason), at: toText(at), count: Number(count) }];
  } catch {
    // A damaged row is not measured.
    return [];
  }
}
