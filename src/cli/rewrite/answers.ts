import { note } from '../../core/note.js';
import { applyEdits, modify } from 'jsonc-parser';
import { UsageError } from '../../core/errors.js';
import type { Handler } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import { kindOf, questionKinds } from '../../rewrite/engine/questions/kinds.js';
import { isHarmless } from '../../rewrite/engine/questions/protection.js';
import { listRisks } from '../../rewrite/engine/risks.js';
import { questionId } from '../../rewrite/engine/verdict.js';
import type { Prepared } from '../../rewrite/execute.js';
import { keepAnswerApart, readKeptAnswers } from '../../workspace/answers.js';
import type { Change } from '../../workspace/sink.js';
import type { CommandContext } from '../context.js';
import type { AnswerFlags, Answers, Match } from './match-answers.js';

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

/** For each run of `--all`, by its options: the ids, kinds and lists of risks that some rewrite has had. */
const usedBy = oncePerObject((_: AnswerFlags) => new Set<string>());

/** Returns the prepared rewrite. Throws for a flag that cannot be right, and adds a note for one that was not used. */
export function checkMatch({ prepared, given, unaccepted, ...match }: Match, flags: AnswerFlags): Prepared {
  const { all = false, accept = [] } = flags;
  assertAnswersFit(given, prepared, all);
  const isIgnored = (id: string): boolean => !isGapSettled(id, given[id], prepared);
  const unmatched = match.unmatched.filter(isIgnored);
  if (all) {
    const used = [...Object.keys(given), ...accept].filter((id) => ![...unmatched, ...unaccepted].includes(id));
    for (const id of used) usedBy(flags).add(id).add(kindOf(id));
    return prepared;
  }
  if (unaccepted[0] !== undefined && listRisks(prepared.questions) !== undefined)
    throw new UsageError(`'${unaccepted[0]}' is not the id of this rewrite's risks. They may have changed.`, {
      code: 'answer-invalid',
      hint: 'Run the command without that --accept, and read the list again.',
    });
  // An answer with a mistyped id would otherwise leave a default in place, and nobody would notice.
  const unused =
    prepared.changes.length > 0 ? Object.keys(given).filter((id) => prepared.answers?.[id] === undefined) : unmatched;
  const notes = [
    ...unused.filter(isIgnored).map((id) => `Answer ${id}=${given[id] ?? ''} was not used.`),
    ...unaccepted.map((id) => `--accept ${id} was not used: this rewrite has no open risks.`),
  ];
  return { ...prepared, followUps: [...prepared.followUps, ...notes.map((text) => note('unused', text))] };
}

/** `as-is` asks for no edit, so it holds without a gap too. `harmless` is kept under the ids of the calls. */
function isGapSettled(id: string, value: string | undefined, { answers = {}, questions = [] }: Prepared): boolean {
  if (kindOf(id) !== 'gap' || questions.some((each) => kindOf(each.id) === 'gap')) return false;
  return value === 'as-is' || (isHarmless(value) && Object.values(answers).some(isHarmless));
}

/** Names the answers that no rewrite of `--all` has had a question for. */
export function describeUnusedByAll(flags: AnswerFlags & { readonly answer?: readonly string[] }): readonly string[] {
  return [...Object.keys(parseAnswers(flags.answer)), ...(flags.accept ?? [])]
    .filter((id) => !usedBy(flags).has(id))
    .map((id) => `'${id}' was not used: in none of these rewrites does it name one question or list of risks.`);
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
    if (!isForAll && reasons.length === 0 && !questionKinds.has(kindOf(id)))
      throw new UsageError(`This rewrite has no question '${id}'.`, {
        code: 'answer-invalid',
        hint: 'Leave that answer out.',
      });
  }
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
