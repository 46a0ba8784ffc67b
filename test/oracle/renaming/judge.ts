/** With everything renamed, a rewrite states the same protection for each message, or prints the guess that differs. */
import type { Analysis } from '../../../src/analysis/analysis.js';
import { textsOf, toNote } from '../../../src/core/note.js';
import type { CodemodResult, Protection } from '../../../src/core/outcome.js';
import { weakestOf } from '../../../src/core/protection.js';

/** What a rewrite states, in terms that renaming leaves alone. */
export interface Stated {
  /** By the lines that lead to a publish. `handler` is the protection of the whole. */
  readonly protections: Readonly<Record<string, Protection | undefined>>;
  readonly guesses: readonly string[];
  /** For the reader of a difference. */
  readonly reasons: readonly string[];
}

export interface RenamingDifference {
  readonly rule: 'decided-by-name';
  readonly original: Stated;
  readonly renamed: Stated;
}

/** Plans a handler, with the rewriter's guesses on or off. */
export type Planner = (mayGuess: boolean) => Stated;

export function readStated(analysis: Analysis, result: Extract<CodemodResult, { kind: 'edits' }>): Stated {
  const protections: Record<string, Protection | undefined> = { handler: result.protection ?? 'all-writes' };
  for (const { id, publish } of analysis.result.findings) {
    const stated = result.protections?.[id];
    if (stated === undefined) continue;
    const place = [...publish.path, publish].map(({ file, line }) => `${file}:${line}`).join(' > ');
    protections[place] = weakestOf([protections[place], stated]);
  }
  const notes = result.followUps.map(toNote);
  return { protections, guesses: textsOf(notes, 'guess'), reasons: textsOf(notes, 'protection') };
}

export function toRefused(reason: string): Stated {
  return { protections: {}, guesses: [], reasons: [reason] };
}

const RANKS = [undefined, 'gap', 'conditional', 'last-write', 'all-writes'];

function statesMore(one: Stated, other: Stated): boolean {
  return Object.entries(one.protections).some(
    ([place, stated]) => RANKS.indexOf(stated) > RANKS.indexOf(other.protections[place]),
  );
}

/** A printed guess excuses a difference only if the side that states more prints it, and none is left with guesses off. */
export function compareRenamed(planOriginal: Planner, planRenamed: Planner): RenamingDifference | null {
  for (const mayGuess of [true, false]) {
    const [original, renamed] = [planOriginal(mayGuess), planRenamed(mayGuess)];
    const stronger = [
      statesMore(original, renamed) ? original : [],
      statesMore(renamed, original) ? renamed : [],
    ].flat();
    if (stronger.length === 0) break;
    if (!mayGuess || stronger.some(({ guesses }) => guesses.length === 0))
      return { rule: 'decided-by-name', original, renamed };
  }
  return null;
}
