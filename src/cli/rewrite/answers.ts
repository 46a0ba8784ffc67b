import { note } from '../../core/note.js';
import { applyEdits, modify } from 'jsonc-parser';
import { UsageError } from '../../core/errors.js';
import type { Handler } from '../../core/finding.js';
import { kindOf, questionKinds } from '../../rewrite/engine/questions/kinds.js';
import { isHarmless } from '../../rewrite/engine/questions/protection.js';
import { answersAccepting, idsOf, listRisks } from '../../rewrite/engine/risks.js';
import { questionId } from '../../rewrite/engine/verdict.js';
import type { Prepared } from '../../rewrite/execute.js';
import { keepAnswerApart, readKeptAnswers } from '../../workspace/answers.js';
import type { Change } from '../../workspace/sink.js';
import type { CommandContext } from '../context.js';

type Answers = Readonly<Record<string, string>>;

/** Reads the values of `--answer`. */
export function parseAnswers(given: readonly string[] = []): Answers {
  return Object.fromEntries(
    given.map((text) => {
      const [, id, value] = /^([^=]+)=(.+)$/.exec(text) ?? [];
      if (id !== undefined && value !== undefined) return [id, value];
      throw new UsageError(`The answer '${text}' is not of the form id=value.`, {
        code: 'answer-invalid',
        hint: 'Run the command without --answer: it prints each question with the flag for each choice.',
      });
    }),
  );
}

/** `--answer gap=…` is for the handlers of this run. It is kept under their own ids, so that later handlers are still asked. */
export function withOwnGap({ gap, ...others }: Answers, { file, name }: Pick<Handler, 'file' | 'name'>): Answers {
  return gap === undefined ? others : { [questionId('gap', file, name)]: gap, ...others };
}

/** Questions that earlier releases asked where this one can tell by itself. A script may still answer them. */
const MAY_BE_SETTLED =
  /^(?:database|conflict|kysely-object|extension|throw|wiring|external|connection|model|deadlock|time|visibility|order|failure|hook|hook-publish|background|unawaited|cache|callback|closed|send|commit|result|confirm|send-mode|loader|table-lock|collection|skip|event-id|return)(?::|$)|^gap(?::|$)/;

interface AnswerFlags {
  readonly all?: boolean;
  readonly accept?: readonly string[];
}

/** Prepares a rewrite with the given answers, and with those of each list of risks that `--accept` names. */
export async function prepareAnswered(
  given: Answers,
  { all = false, accept = [] }: AnswerFlags,
  prepare: (answers: Answers) => Promise<Prepared>,
): Promise<Prepared> {
  const unused = new Set(accept);
  let answers = given;
  for (;;) {
    const prepared = await prepare(answers);
    assertAnswersFit(given, prepared, all);
    const risks = listRisks(prepared.questions);
    if (risks === undefined) return all ? prepared : noteUnused(given, prepared);
    if (!idsOf(risks).some((id) => unused.delete(id))) {
      const [stale] = all ? [] : unused;
      if (stale === undefined) return prepared;
      throw new UsageError(`'${stale}' is not the id of this rewrite's risks. They may have changed.`, {
        code: 'answer-invalid',
        hint: 'Run the command without that --accept, and read the list again.',
      });
    }
    answers = { ...answers, ...answersAccepting(risks) };
  }
}

/** Throws if an answer fits no question of this rewrite, so that a typing error is not ignored. With `--all` it may be meant for another. */
function assertAnswersFit(
  given: Answers,
  { questions = [], answers = {}, reasons }: Prepared,
  isForAll: boolean,
): void {
  // No answer can lift a refusal, which says more than the list of choices would.
  if (reasons.some(({ code }) => code !== 'unanswered')) return;
  for (const [id, value] of Object.entries(given)) {
    const open = questions.find((question) => question.id === id);
    if (open === undefined && Object.hasOwn(answers, id)) continue;
    const choices = open?.choices.map((choice) => choice.value) ?? questionKinds.get(kindOf(id))?.choices;
    const name = isHarmless(value) ? 'harmless' : value;
    const reason = open?.notOffered?.find((each) => each.value === name)?.reason;
    // With `--all`, a handler that does not offer the choice keeps its question.
    if (reason !== undefined && isForAll) continue;
    if (choices?.includes(name) === false)
      throw new UsageError(`'${value}' is not a choice of '${id}'.${reason === undefined ? '' : ` ${reason}`}`, {
        code: 'answer-invalid',
        hint: `Choose ${choices.map((choice) => `'${choice}'`).join(' or ')}.`,
      });
    if (!isForAll && reasons.length === 0 && !MAY_BE_SETTLED.test(id))
      throw new UsageError(`This rewrite has no question '${id}'.`, {
        code: 'answer-invalid',
        hint: 'Leave that answer out.',
      });
  }
}

/** An answer with a mistyped id would otherwise leave a default in place, and nobody would notice. */
function noteUnused(given: Answers, prepared: Prepared): Prepared {
  const notes = Object.entries(given)
    .filter(([id]) => prepared.changes.length > 0 && prepared.answers?.[id] === undefined)
    .filter(([id, value]) => kindOf(id) !== 'gap' || value === 'close')
    .map(([id, value]) =>
      note(
        'task',
        `Answer ${id}=${value} was not used: this rewrite has no such id, or does not offer that choice for it. Check it against the defaults taken.`,
      ),
    );
  return { ...prepared, followUps: [...prepared.followUps, ...notes] };
}

/** Returns the changes that keep new answers: in the configuration, or in files of their own for a branch. */
export function keepAnswers(
  { workspace, config, configFile }: CommandContext,
  answers: Answers,
  { isOnBranch }: { readonly isOnBranch: boolean },
): readonly Change[] {
  const kept = readKeptAnswers(workspace);
  const changed = Object.entries(answers).filter(([id, value]) => (config.answers?.[id] ?? kept[id]) !== value);
  // An answer that is changed stays where it was.
  const isApart = (id: string): boolean =>
    config.answers?.[id] === undefined && (isOnBranch || Object.hasOwn(kept, id));
  const apart = changed.filter(([id]) => isApart(id)).map(([id, value]) => keepAnswerApart(workspace, id, value));
  const fresh = changed.filter(([id]) => !isApart(id));
  const before = workspace.read(configFile);
  if (fresh.length === 0 || (before === null && configFile !== 'outboxify.json')) return apart;
  const formattingOptions = { insertSpaces: before?.includes('\n\t') !== true, tabSize: 2 };
  const after = fresh.reduce(
    (text, [id, value]) => applyEdits(text, modify(text, ['answers', id], value, { formattingOptions })),
    before ?? '{\n  "schemaVersion": 1\n}\n',
  );
  return [{ file: configFile, before, after }, ...apart];
}
