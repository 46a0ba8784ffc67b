import { applyEdits, modify } from 'jsonc-parser';
import { UsageError } from '../../core/errors.js';
import { shellWord } from '../../core/invocation.js';
import type { Question } from '../../core/outcome.js';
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

/** Questions that 0.2.0 asked where this version can tell by itself. A script may still answer them. */
const MAY_BE_SETTLED = /^(?:database|conflict|kysely-object|extension|throw|wiring|external):/;

/** Throws if an answer fits no question of this rewrite, so that a typing error is not ignored. With `--all` it may be meant for another. */
export function assertAnswersFit(
  given: Answers,
  { questions = [], answers = {}, reasons }: Prepared,
  { all }: { readonly all?: boolean } = {},
): void {
  // No answer can lift a refusal, which says more than the list of choices would.
  if (reasons.some(({ code }) => code !== 'unanswered')) return;
  for (const [id, value] of Object.entries(given)) {
    const open = questions.find((question) => question.id === id);
    if (open === undefined && (all === true || reasons.length > 0 || Object.hasOwn(answers, id))) continue;
    if (open === undefined && MAY_BE_SETTLED.test(id)) continue;
    throw new UsageError(
      open === undefined ? `This rewrite has no question '${id}'.` : `'${value}' is not a choice of '${id}'.`,
      {
        code: 'answer-invalid',
        hint:
          open === undefined
            ? 'Leave that answer out.'
            : `Choose ${open.choices.map((choice) => `'${choice.value}'`).join(' or ')}.`,
      },
    );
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

export function questionLines({ id, text, choices }: Question): readonly string[] {
  return [
    `Question: ${text}`,
    ...choices.flatMap((choice) => [`  --answer ${shellWord(`${id}=${choice.value}`)}`, `      ${choice.text}`]),
    '  If no choice is true, leave the question unanswered and change the handler by hand.',
  ];
}
