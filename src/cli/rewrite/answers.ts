import { applyEdits, modify } from 'jsonc-parser';
import { UsageError } from '../../core/errors.js';
import { shellWord } from '../../core/invocation.js';
import type { Question } from '../../core/outcome.js';
import type { Prepared } from '../../rewrite/execute.js';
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

/** Throws if an answer fits no question of this rewrite, so that a typing error is not ignored. */
export function assertAnswersFit(given: Answers, { questions = [], answers = {}, reasons }: Prepared): void {
  for (const [id, value] of Object.entries(given)) {
    const open = questions.find((question) => question.id === id);
    if (open === undefined && (reasons.length > 0 || Object.hasOwn(answers, id))) continue;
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

/** Returns the change that keeps new answers in the configuration, or none. */
export function keepAnswers(
  { workspace, config, configFile }: CommandContext,
  answers: Answers = {},
): readonly Change[] {
  const fresh = Object.entries(answers).filter(([id, value]) => config.answers?.[id] !== value);
  const before = workspace.read(configFile);
  if (fresh.length === 0 || (before === null && configFile !== 'outboxify.json')) return [];
  const formattingOptions = { insertSpaces: before?.includes('\n\t') !== true, tabSize: 2 };
  const after = fresh.reduce(
    (text, [id, value]) => applyEdits(text, modify(text, ['answers', id], value, { formattingOptions })),
    before ?? '{\n  "schemaVersion": 1\n}\n',
  );
  return [{ file: configFile, before, after }];
}

export function questionLines({ id, text, choices }: Question): readonly string[] {
  return [
    `Question: ${text}`,
    ...choices.flatMap((choice) => [`  --answer ${shellWord(`${id}=${choice.value}`)}`, `      ${choice.text}`]),
  ];
}
