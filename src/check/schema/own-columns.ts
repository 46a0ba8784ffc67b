import type { LiveColumn, LiveTable } from '../../sql/live.js';
import { specFor } from '../../sql/tables.js';

/** Columns of the project's own that refuse every row of ours: they must be filled, and neither a default nor a trigger does it. */
export function unfilledColumns({ role, columns, surroundings }: LiveTable): readonly LiveColumn[] {
  const known = specFor(role, columns).columns.map(({ name }) => name);
  const fillers = (surroundings?.triggers ?? []).filter(
    ({ timing, events }) => timing === 'before' && events.includes('insert'),
  );
  return columns.filter(
    ({ name, notNull, default: fallback }) =>
      notNull &&
      isNull(fallback) &&
      !known.includes(name) &&
      !fillers.some(({ body }) => body.toLowerCase().includes(name.toLowerCase())),
  );
}

/**
 * The column in which an outbox of the project's own keeps what was published, where it has no status: `processed_at`, `published`. Its rows
 * can't be told from waiting ones by a status that is added, and would all be published again.
 */
export function ownState({ role, columns }: LiveTable): string | null {
  if (role !== 'outbox' || columns.some(({ name }) => /^status$/i.test(name))) return null;
  const known = specFor(role, columns).columns.map(({ name }) => name);
  const own = columns.find(
    ({ name, type }) =>
      !known.includes(name) &&
      /^(?:timestamp|datetime|date|bool|tinyint|bit)/i.test(type) &&
      /process|publish|sent|dispatch|deliver|done|handled|complet|consum|relayed/i.test(name),
  );
  return own?.name ?? null;
}

/** Where the default is not known, nothing is said. */
const isNull = (fallback: string | null | undefined): boolean =>
  fallback === null || (fallback !== undefined && /^\(*null\b/i.test(fallback));
