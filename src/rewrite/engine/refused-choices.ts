/** Keeps a question from offering an answer with which the rewrite would then be refused. */
import type { CodemodResult, Question, Reason } from '../../core/outcome.js';
import type { CodemodContext, Planned } from './codemod.js';

/** Plans again with each answer other than the recommended one, and moves those that are refused to `notOffered`. */
export function withoutRefusedChoices(
  planned: Planned,
  context: CodemodContext,
  replan: (context: CodemodContext) => CodemodResult,
): Planned {
  const { result } = planned;
  if (result.kind !== 'blocked' || result.reasons.length > 0) return planned;
  const questions = result.questions.map((question): Question => {
    const { id, choices, recommended, notOffered = [] } = question;
    if (recommended === undefined) return question;
    const refused = choices.flatMap(({ value }) => {
      if (value === recommended.value) return [];
      const reason = findReason(replan({ ...context, answers: { ...context.answers, [id]: value } }));
      return reason === undefined ? [] : [{ value, reason: reason.message }];
    });
    if (refused.length === 0) return question;
    const offered = choices.filter(({ value }) => !refused.some((each) => each.value === value));
    return { ...question, choices: offered, notOffered: [...notOffered, ...refused] };
  });
  return { ...planned, result: { ...result, questions } };
}

function findReason(result: CodemodResult): Reason | undefined {
  if (result.kind === 'edits') return undefined;
  return result.kind === 'blocked' ? result.reasons[0] : result.reason;
}
