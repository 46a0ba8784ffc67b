import { createHash } from 'node:crypto';
import type { Question, RiskList } from '../../core/outcome.js';
import { kindOf, questionKinds } from './questions/kinds.js';

export function isRisk({ choices }: Question): boolean {
  return choices.length === 1;
}

/** Returns undefined if no question is a risk. */
export function listRisks(questions: readonly Question[] = []): RiskList | undefined {
  const kinds = [...questionKinds.keys()];
  const items = questions
    .filter(isRisk)
    .toSorted((a, b) => kinds.indexOf(kindOf(a.id)) - kinds.indexOf(kindOf(b.id)))
    .flatMap(({ id, text, choices }) =>
      choices.map((choice) => ({ id, value: choice.value, text: `${text} If so: ${choice.text}` })),
    );
  if (items.length === 0) return undefined;
  const lines = items.map(({ id, value, text }) => `${id}=${value} ${text.replace(/(?<=\.\w+):\d+/g, '')}`);
  return { id: createHash('sha256').update(lines.sort().join('\n')).digest('hex').slice(0, 8), items };
}

export function answersAccepting({ items }: RiskList): Readonly<Record<string, string>> {
  return Object.fromEntries(items.map(({ id, value }) => [id, value]));
}

export function riskLines({ items }: RiskList): readonly string[] {
  return items.map(({ id, text }) => `  - ${kindOf(id)}: ${text}`);
}
