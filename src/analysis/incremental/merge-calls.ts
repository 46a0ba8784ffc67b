import { isDeepStrictEqual } from 'node:util';
import type { ResolvedCall } from '../../core/finding.js';
import { groupBy } from '../../core/group.js';
import { spanKey } from '../symbols/keys.js';

/** The calls of three analyses, all at their positions after the edit. */
export interface CallSets {
  /** Of the whole project, before the edit. */
  readonly whole: readonly ResolvedCall[];
  /** Of the affected entries. */
  readonly before: readonly ResolvedCall[];
  readonly after: readonly ResolvedCall[];
}

/** Whether the rest of the project is the same with and without a call. */
export type IsInert = (call: ResolvedCall) => boolean;

/** Returns the calls of the whole project after an edit. Null: the edit does more than add and remove inert calls. */
export function mergeCalls(
  sets: CallSets,
  isInEdit: (call: ResolvedCall) => boolean,
  isInert: IsInert,
): readonly ResolvedCall[] | null {
  const [whole, before, after] = [bySpan(sets.whole), bySpan(sets.before), bySpan(sets.after)];
  const replaced = new Set<string>();
  for (const key of new Set([...before.keys(), ...after.keys(), ...bySpan(sets.whole.filter(isInEdit)).keys()])) {
    const [known = [], old = [], now = []] = [whole.get(key), before.get(key), after.get(key)];
    const isEdited = [...known, ...old, ...now].some(isInEdit);
    // The affected entries alone must see the edited code as the whole analysis did.
    if (isEdited && !isDeepStrictEqual(old, known)) return null;
    if (isDeepStrictEqual(old, now)) continue;
    if (isEdited ? ![...old, ...now].every(isInert) : old.length > 0 || !isDeepStrictEqual(now, known)) return null;
    replaced.add(key);
  }
  const isReplaced = ({ span }: ResolvedCall): boolean => replaced.has(spanKey(span));
  return [...sets.whole.filter((call) => !isReplaced(call)), ...sets.after.filter(isReplaced)];
}

/** A call with a computed name is listed once for each name. */
function bySpan(calls: readonly ResolvedCall[]): ReadonlyMap<string, readonly ResolvedCall[]> {
  return groupBy(calls, ({ span }) => spanKey(span));
}
