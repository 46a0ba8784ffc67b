/** Says the answers of a rewrite in words, for a reviewer who has seen neither the questions nor their ids. */
import { isHarmless } from '../../rewrite/engine/questions/protection.js';
import type { Prepared } from '../../rewrite/execute.js';

/** The answers that choose the kind of scope, and so have no note. */
const MEANINGS: ReadonlyMap<string, string> = new Map([
  ['close', 'All writes and messages may share one transaction, which an error rolls back.'],
  ['commit-first', 'The message may wait for the commit, although the code publishes it before it writes.'],
]);

export function describeAnswers({ answers = {}, followUps }: Prepared): readonly string[] {
  const noted = followUps.flatMap(({ answer }) => answer ?? []);
  // The stated protection says what a gap that is kept means.
  const others = Object.entries(answers).filter(
    ([id, value]) => value !== 'as-is' && !noted.some((each) => each.id === id),
  );
  const lines = [...Map.groupBy(noted, ({ choice }) => choice)].flatMap(([choice, group]) =>
    group.map(({ question }, at) => `${question} ${at === 0 || choice.length < SAME.length ? choice : SAME}`.trim()),
  );
  return [...new Set([...others.flatMap(([id, value]) => describeWithoutNote(id, value)), ...lines])];
}

const SAME = 'The same answer.';

function describeWithoutNote(id: string, value: string): string {
  const name = id.split(':').at(-1) ?? id;
  if (isHarmless(value)) return `'${name}' may run before the write commits: the author says that nobody can tell.`;
  return MEANINGS.get(value) ?? `The answer about '${name}' is '${value}'.`;
}
