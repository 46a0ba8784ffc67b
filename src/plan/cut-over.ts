import { invocation, shellWord } from '../core/invocation.js';
import type { UnnotedChoice } from '../ops/cut-over.js';
import { cutOverOf, type ProjectFacts } from './facts.js';

/** The choices for rows without a note of their send, each with the worst that can follow. */
export const unnotedTexts: Readonly<Record<UnnotedChoice, string>> = {
  close: 'They count as sent. An event whose send failed, in an outage or a crash, is lost.',
  deliver: 'The relay sends them. A subscriber that got one before it had an inbox processes it a second time.',
};

/** Returns how many rows the last cut-over of a service left to the owner's choice. */
export function countUnnoted(facts: ProjectFacts, service: string): number {
  return Number(cutOverOf(facts, service)?.details['unnoted'] ?? 0);
}

/** Returns how many rows the cut-overs of a service have left to the relay. */
export function countHandedOver({ evidence }: ProjectFacts, service: string): number {
  return evidence
    .filter((record) => record.kind === 'cut-over' && record.service === service)
    .reduce((sum, { details }) => sum + Number(details['handedOver'] ?? 0), 0);
}

/** Says what to do about the rows that wait for the owner's choice; null if there are none. */
export function unnotedAdvice(facts: ProjectFacts, service: string): string | null {
  const count = countUnnoted(facts, service);
  if (count === 0) return null;
  return `The cut-over could not tell whether ${count} ${count === 1 ? 'row was' : 'rows were'} sent: '${invocation} ops cut-over --service ${shellWord(service)}' shows the choices.`;
}
