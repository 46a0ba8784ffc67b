import { getOrMake } from '../../core/memo.js';
import { ENTRY, type Dependencies, type Unit } from '../interpreter/dependencies.js';
import type { Part } from '../interpreter/partial.js';

/** Beyond this share of all runs, a part costs too much whenever the whole analysis has to follow. A small part is always tried. */
const LARGEST_SHARE = 0.1;
const SMALL_PART = 500;

interface Affected extends Pick<Part, 'entries'> {
  /** The code that the affected entries have run. */
  readonly reachedUnits: readonly Unit[];
}

/**
 * Returns the entries that have read a changed unit, with all functions of `files`. Null: they are too many, or one of
 * them ran out of steps, so that its result depends on the entries before it.
 *
 * To `report` findings, a part needs every listener and hook. To `compare` two versions, it needs only its own arguments.
 */
export function findAffectedEntries(
  { units, runs, edges, closures, registrars, registered, cut }: Dependencies,
  files: ReadonlySet<string>,
  isChanged: (unit: Unit) => boolean,
  purpose: 'report' | 'compare',
): Affected | null {
  const [callers, callees] = [new Map<number, number[]>(), new Map<number, number[]>()];
  for (let at = 0; at < edges.length; at += 2) {
    const [caller, callee] = [edges[at] as number, edges[at + 1] as number];
    getOrMake(callees, caller, () => []).push(callee);
    if (caller !== ENTRY) getOrMake(callers, callee, () => []).push(caller);
  }
  const unitOf = (run: number): Unit => units[runs[run] as number] as Unit;
  const runsOf = new Map<Unit, number[]>();
  runs.forEach((_, run) => getOrMake(runsOf, unitOf(run), () => []).push(run));
  const isClosure = new Set(closures);
  const readers = reachable(
    units.filter(isChanged).flatMap((unit) => runsOf.get(unit) ?? []),
    (run) =>
      isClosure.has(run) ? [...(callers.get(run) ?? []), ...(runsOf.get(unitOf(run)) ?? [])] : callers.get(run),
  );
  if (cut.some((run) => readers.has(run))) return null;
  // What the top level of a module computes is kept for entries that never run it. A comparison observes those values.
  const isTop = (run: number): boolean => unitOf(run).start === null;
  const isComputing = (run: number): boolean => callees.get(run)?.some((callee) => readers.has(callee)) === true;
  if (purpose === 'report' && [...readers].some((run) => isTop(run) && isComputing(run))) return null;
  const affected = (callees.get(ENTRY) ?? []).filter((run) => readers.has(run) || files.has(unitOf(run).file));
  const needsRegistrars = purpose === 'report' || registered.some((run) => readers.has(run));
  const needed = needsRegistrars ? [...affected, ...registrars] : affected;
  if (reachable(needed, (run) => callees.get(run)).size > Math.max(SMALL_PART, runs.length * LARGEST_SHARE))
    return null;
  const starts = new Map<string, Set<Unit['start']>>();
  for (const { file, start } of needed.map(unitOf)) getOrMake(starts, file, () => new Set<Unit['start']>()).add(start);
  const entries = new Map<string, ReadonlySet<Unit['start']> | 'all'>([
    ...starts,
    ...[...files].map((file) => [file, 'all'] as const),
  ]);
  const reached = [...reachable(affected, (run) => callees.get(run))];
  return { entries, reachedUnits: [...new Set(reached.map(unitOf))] };
}

function reachable(from: readonly number[], next: (run: number) => readonly number[] | undefined): ReadonlySet<number> {
  const found = new Set(from);
  // A set goes on over what is added to it.
  for (const run of found) for (const other of next(run) ?? []) found.add(other);
  return found;
}
