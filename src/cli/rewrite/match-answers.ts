/** Matches the answers of a command line with the questions of one rewrite. */
import { UsageError } from '../../core/errors.js';
import { kindOf } from '../../rewrite/engine/questions/kinds.js';
import { answersAccepting, listRisks } from '../../rewrite/engine/risks.js';
import type { Prepared } from '../../rewrite/execute.js';

export type Answers = Readonly<Record<string, string>>;

export interface AnswerFlags {
  readonly all?: boolean;
  readonly accept?: readonly string[];
}

export interface Match {
  readonly prepared: Prepared;
  /** The values of `--answer`. A short id that names one question is written out. */
  readonly given: Answers;
  /** The ids in `given` that name no question. */
  readonly unmatched: readonly string[];
  /** The values of `--accept` that name no list of risks. */
  readonly unaccepted: readonly string[];
}

/** Prepares a rewrite until no flag answers a further question. One answer can raise the next. */
export async function matchAnswers(
  typed: Answers,
  { all = false, accept = [] }: AnswerFlags,
  prepare: (answers: Answers) => Promise<Prepared>,
): Promise<Match> {
  const unaccepted = new Set(accept);
  const asked = new Set<string>();
  let given = typed;
  let accepted: Answers = {};
  for (;;) {
    const prepared = await prepare({ ...given, ...accepted });
    for (const id of listQuestionIds(prepared)) asked.add(id);
    const risks = listRisks(prepared.questions);
    const expanded = expandShortIds(given, asked, all);
    if (expanded !== null) given = expanded;
    else if (risks !== undefined && unaccepted.delete(risks.id)) accepted = { ...accepted, ...answersAccepting(risks) };
    else {
      const unmatched = Object.keys(given).filter((id) => !asked.has(id));
      return { prepared, given, unmatched, unaccepted: [...unaccepted] };
    }
  }
}

/** Returns the ids of the questions that are open, answered, or decided by a default. */
function listQuestionIds({ questions = [], answers = {}, followUps }: Prepared): readonly string[] {
  return [
    ...questions.map(({ id }) => id),
    ...Object.keys(answers),
    ...followUps.flatMap((each) => each.questionId ?? []),
  ];
}

/** Replaces each id that is only a kind, such as `effect`, by that of the one such question. Null if there is none to replace. */
function expandShortIds(given: Answers, asked: ReadonlySet<string>, isForAll: boolean): Answers | null {
  const expand = (id: string): string => {
    const candidates = asked.has(id)
      ? []
      : [...asked].filter((each) => kindOf(each) === id && !Object.hasOwn(given, each));
    if (candidates.length <= 1) return candidates[0] ?? id;
    // With `--all`, this rewrite keeps its questions, and the others go on.
    if (isForAll) return id;
    throw new UsageError(`This rewrite has ${candidates.length} questions of the kind '${id}'.`, {
      code: 'answer-invalid',
      hint: `Answer each by its id: ${candidates.join(', ')}.`,
    });
  };
  const entries = Object.entries(given).map(([id, value]) => [expand(id), value] as const);
  return entries.every(([id]) => Object.hasOwn(given, id)) ? null : Object.fromEntries(entries);
}

export function countUnused({ unmatched, unaccepted }: Match): number {
  return unmatched.length + unaccepted.length;
}
