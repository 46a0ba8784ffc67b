/**
 * A risk is a question with only one choice: the user can accept it, or leave the handler as it is. The risks of a
 * rewrite are shown as one list, and accepted together with `--accept <id>`. The id is a hash of the list, so it stops
 * working when the risks change.
 */
import { createHash } from 'node:crypto';
import type { Question, RiskList } from '../../core/outcome.js';
import { kindOf, questionKinds } from './questions/kinds.js';
import { isHarmless } from './questions/protection.js';

/** `harmless` does not count as a choice: it declares that there is no risk, and `--accept` never gives it. */
export function isRisk({ choices }: Question): boolean {
  return choices.filter(({ value }) => !isHarmless(value)).length === 1;
}

/** Returns what accepting a risk means, and how to declare its call harmless where that is offered. */
function describeRisk({ id, choices }: Question): string {
  return choices
    .map(({ value, text }) => (isHarmless(value) ? `Or --answer ${id}=${value}: ${text}` : `If so: ${text}`))
    .join(' ');
}

/** Returns the risks among some questions, worst first, or undefined if there are none. */
export function listRisks(questions: readonly Question[] = []): RiskList | undefined {
  const kinds = [...questionKinds.keys()];
  const items = questions
    .filter(isRisk)
    .toSorted((a, b) => kinds.indexOf(kindOf(a.id)) - kinds.indexOf(kindOf(b.id)))
    .flatMap((risk) =>
      risk.choices.slice(0, 1).map(({ value }) => ({ id: risk.id, value, text: `${risk.text} ${describeRisk(risk)}` })),
    );
  if (items.length === 0) return undefined;
  // The hash leaves out the texts. They quote code, which the rewrite of another handler may edit.
  return { id: hashOf(items.map(({ id, value }) => `${id}=${value}`)), items };
}

function hashOf(lines: readonly string[]): string {
  return createHash('sha256').update(lines.toSorted().join('\n')).digest('hex').slice(0, 8);
}

export function answersAccepting({ items }: RiskList): Readonly<Record<string, string>> {
  return Object.fromEntries(items.map(({ id, value }) => [id, value]));
}

export function riskLines({ items }: RiskList): readonly string[] {
  return items.map(({ id, text }) => `  - ${kindOf(id)}: ${text}`);
}
