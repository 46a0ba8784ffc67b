import { shellWord } from '../../core/invocation.js';
import type { Question, RiskList } from '../../core/outcome.js';
import { formatSourceLines } from '../../report/source-lines.js';
import { isRisk, listRisks, riskLines } from '../../rewrite/engine/risks.js';

export const IF_NONE_FITS =
  "If no choice is true, leave the question unanswered and change the handler by hand. 'outboxify explain <kind>' gives an example; the kind is the question's id up to its first colon.";

const IF_TOO_RISKY =
  "To say no, leave it unanswered and change the handler by hand. 'outboxify explain <kind>' gives an example; the kind is the question's id up to its first colon.";

/** Returns what the terminal shows of one rewrite's questions and risks. */
export function decisionLines(questions: readonly Question[] = []): readonly string[] {
  if (questions.length === 0) return [];
  const risks = listRisks(questions);
  return [
    ...questions.filter((each) => !isRisk(each)).flatMap(questionLines),
    ...(risks === undefined ? [] : riskListLines(risks)),
    questions.every(isRisk) ? IF_TOO_RISKY : IF_NONE_FITS,
  ];
}

function questionLines({ id, text, lines, choices, recommended }: Question): readonly string[] {
  return [
    `Question: ${text}`,
    ...formatSourceLines(lines),
    ...choices.flatMap((choice) => [
      `  --answer ${shellWord(`${id}=${choice.value}`)}`,
      `      ${choice.text}`,
      ...(choice.value === recommended?.value ? [`      Recommended: ${recommended.reason}`] : []),
    ]),
  ];
}

function riskListLines(risks: RiskList): readonly string[] {
  const isOne = risks.items.length === 1;
  return [
    isOne ? 'Risk of this rewrite:' : 'Risks of this rewrite, worst first:',
    ...riskLines(risks),
    `  To say yes${isOne ? '' : ' to all of them'}: --accept ${risks.id}`,
  ];
}
