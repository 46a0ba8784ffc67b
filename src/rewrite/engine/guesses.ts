/** Applies the rewriter's guesses by name, and finds those on which a protection rests by planning again without them. */
import type { Analysis } from '../../analysis/analysis.js';
import { guesses, guessIds, type GuessId } from '../../core/guess.js';
import { oncePerObject } from '../../core/memo.js';
import { note, toNote, type Note } from '../../core/note.js';
import type { CodemodResult, Protection, Protections } from '../../core/outcome.js';
import { weakestOf } from '../../core/protection.js';
import type { CodemodContext } from './codemod.js';
import { kindOf } from './questions/kinds.js';

/** The guesses that have matched in any handler. What a call is, is cached for all of them. */
const matchedIn = oncePerObject((_: Analysis) => new Set<GuessId>());

/** Returns whether a guess whose pattern has matched may be used. */
export function mayGuess({ analysis, disabledGuesses = [] }: CodemodContext, id: GuessId): boolean {
  if (disabledGuesses.includes(id)) return false;
  matchedIn(analysis).add(id);
  return true;
}

interface Stated {
  readonly protection?: Protection | undefined;
  readonly protections?: Protections | undefined;
}

/** Returns a note for each guess without which `plan` would protect a message less, or not at all. */
export function noteGuesses(
  stated: Stated,
  context: CodemodContext,
  plan: (context: CodemodContext) => CodemodResult,
): readonly Note[] {
  const all = [stated.protection, ...Object.values(stated.protections ?? {})];
  if (all.every((each) => each === undefined || each === 'gap' || each === 'conditional')) return [];
  const causes = new Map<GuessId, string>();
  const restsOn = (ids: readonly GuessId[]): boolean => {
    const result = plan({ ...context, disabledGuesses: [...(context.disabledGuesses ?? []), ...ids] });
    const cause = findQuotedCode(result);
    if (cause !== undefined) for (const id of ids) causes.set(id, `, without which ${cause} would be in its way`);
    return isWeaker('protection' in result ? result : {}, stated);
  };
  const candidates = guessIds.filter((id) => matchedIn(context.analysis).has(id));
  if (candidates.length === 0 || !restsOn(guessIds)) return [];
  // Two guesses may match one call, so that neither is needed by itself.
  const needed = candidates.length === 1 ? candidates : candidates.filter((id) => restsOn([id]));
  return (needed.length > 0 ? needed : candidates).map((id) =>
    note(
      'guess',
      `This rewrite rests on a guess by name${causes.get(id) ?? ''}: ${guesses[id]} If that is wrong here, add "${id}" to "disabledHeuristics" in outboxify.json.`,
    ),
  );
}

/** Returns the first code that a plan quotes as being in its way, with its file and line. */
function findQuotedCode(result: CodemodResult): string | undefined {
  let text: string | undefined;
  if (result.kind === 'edits') text = result.followUps.map(toNote).find(({ kind }) => kind === 'protection')?.text;
  if (result.kind === 'blocked')
    text = result.reasons[0]?.message ?? result.questions.find(({ id }) => kindOf(id) === 'gap')?.text;
  return /'.+?' \([^()]+:\d+\)/.exec(text ?? '')?.[0];
}

function isWeaker(other: Stated, { protection, protections = {} }: Stated): boolean {
  const isBelow = (one: Protection | undefined, stated: Protection | undefined): boolean =>
    weakestOf([one ?? 'gap', stated]) !== stated;
  return (
    isBelow(other.protection, protection) ||
    Object.entries(protections).some(([id, stated]) => isBelow(other.protections?.[id] ?? other.protection, stated))
  );
}
