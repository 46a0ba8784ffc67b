// Notes in each row whether it commits with a write, so that `outboxify status` can measure a handler's protection.
import { sep } from 'path';
import type { CommitNote } from '../../message/delivery.js';
import type { OutboxRow } from '../../store/shared/types.js';
import type { Frame } from './scope.js';

export interface NotedRow extends OutboxRow {
  /** Repeated here, because the row type of an older outbox lacks it. */
  readonly delivery?: string;
  readonly commitNote?: CommitNote | undefined;
}

/** Why a row commits without a write. */
export interface Separation {
  readonly reason: string;
  /** The site of the call that caused the write's commit. Empty if it is not known. */
  readonly cause: string;
}

export const noWrite: Separation = { reason: 'no-write', cause: '' };

/** `separation` is null for rows that commit with a write. */
export function addCommitNote(
  rows: readonly OutboxRow[],
  { options: { origin } }: Frame,
  separation: Separation | null,
): readonly NotedRow[] {
  const commitNote: CommitNote = {
    scope: toRelative(origin?.site ?? ''),
    caller: origin?.caller ?? '',
    ...(separation === null ? {} : { reason: separation.reason }),
    ...(separation?.cause ? { at: toRelative(separation.cause) } : {}),
  };
  return rows.map((row) => ({ commitNote, ...row }));
}

/** Moves the note into `delivery`, where every release ignores a field that it does not know. */
export function embedCommitNote(row: NotedRow): NotedRow {
  const { commitNote } = row;
  if (commitNote === undefined || row.delivery === undefined) return row;
  return {
    ...row,
    commitNote: undefined,
    delivery: `${row.delivery.slice(0, -1)},"commitNote":${JSON.stringify(commitNote)}}`,
  };
}

function toRelative(site: string): string {
  const path = site.replace(/^file:\/\//, '');
  try {
    const folder = process.cwd() + sep;
    return path.startsWith(folder) ? path.slice(folder.length) : path;
  } catch {
    // A deployment has deleted the working directory.
    return path;
  }
}
