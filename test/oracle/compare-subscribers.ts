import { isDeepStrictEqual } from 'node:util';
import type { Answer, Attempt, Consume, Consumption } from './queue.js';

export interface SubscriberDifference {
  readonly rule: keyof typeof rules;
  readonly rounds: readonly (readonly Attempt[])[];
  readonly old: Consumption;
  readonly rewritten: Consumption;
}

interface Runs {
  /** What fails in the first delivery. */
  readonly fault: Attempt;
  /** One delivery to the old subscriber: without a fault, and with this one. */
  readonly undisturbed: Consumption;
  readonly old: Consumption;
  /** All deliveries to the rewritten subscriber. */
  readonly rewritten: Consumption;
  /** The user has chosen to lose the work of a failed delivery. */
  readonly isAtMostOnce: boolean;
}

const isAcknowledged = (answer: Answer | undefined): boolean => isDeepStrictEqual(answer?.calls, ['ack']);
const succeeds = ({ answers }: Consumption): boolean => isAcknowledged(answers[0]);
const hasRepeats = (steps: readonly string[]): boolean => new Set(steps).size < steps.length;
const isCalm = ({ fault, undisturbed }: Runs): boolean => fault === null && succeeds(undisturbed);

/** Each rule returns true if it is broken. */
const rules = {
  stalled: ({ rewritten }: Runs) => rewritten.answers.some(({ error }) => error === 'Error: stalled'),
  'leaked-transaction': ({ rewritten }: Runs) => rewritten.openTransactions > 0,
  'effect-twice': ({ rewritten }: Runs) => hasRepeats(rewritten.items) || hasRepeats(rewritten.stored),
  'ack-before-commit': ({ rewritten }: Runs) => rewritten.answers.some(({ isEarly }) => isEarly),
  'answered-twice': ({ rewritten }: Runs) => rewritten.answers.some(({ calls }) => calls.length > 1),
  /** Only the delivery with the fault may fail, unless the old subscriber fails on this message anyway. */
  'not-acknowledged': ({ fault, undisturbed, rewritten }: Runs) =>
    (succeeds(undisturbed) || succeeds(rewritten)) &&
    !rewritten.answers.slice(fault === null ? 0 : 1).every(isAcknowledged),
  'failure-acknowledged': ({ fault, undisturbed, rewritten, isAtMostOnce }: Runs) =>
    fault === null && !isAtMostOnce && !succeeds(undisturbed) && rewritten.answers.some(isAcknowledged),
  /** The rows are those of an undisturbed delivery, or those with which the old subscriber got over the fault. A subscriber that always fails may leave none. */
  'other-rows': (runs: Runs) => {
    const { undisturbed, old, rewritten, isAtMostOnce } = runs;
    if (isAtMostOnce && !isCalm(runs)) return false;
    const isOvercome = succeeds(old) && succeeds(rewritten);
    const allowed = [undisturbed.items, ...(succeeds(undisturbed) ? [] : [[]]), ...(isOvercome ? [old.items] : [])];
    return !allowed.some((items) => isDeepStrictEqual(items, rewritten.items));
  },
  'other-messages': (runs: Runs) => isCalm(runs) && !isDeepStrictEqual(runs.undisturbed.sent, runs.rewritten.sent),
  'other-external-calls': (runs: Runs) =>
    isCalm(runs) && !isDeepStrictEqual(runs.undisturbed.external, runs.rewritten.external),
  /** A redelivery does not send again, so a message that the old subscriber sent has to be sent or stored. */
  'lost-message': ({ fault, undisturbed, old, rewritten, isAtMostOnce }: Runs) => {
    if (isAtMostOnce || succeeds(old) || !succeeds(undisturbed)) return false;
    const failed = fault?.kind === 'publish' ? fault.id : null;
    const tries = (step: string): number => rewritten.sent.filter((each) => each === step).length;
    return undisturbed.sent.some((step) => !rewritten.stored.includes(step) && tries(step) < (step === failed ? 2 : 1));
  },
};

/** Delivers a message twice, twice at once, and with a failure at each step and then twice again. Returns the first difference. */
export async function compareSubscribers(
  subscribers: { readonly old: Consume; readonly rewritten: Consume },
  isAtMostOnce: boolean,
): Promise<SubscriberDifference | null> {
  const undisturbed = await subscribers.old([[null]]);
  const faults: Attempt[] = [
    ...undisturbed.tried.flatMap((id) => [{ kind: 'write', id } as const, { kind: 'step', id } as const]),
    ...undisturbed.sent.map((id) => ({ kind: 'publish', id }) as const),
    ...undisturbed.external.map((id) => ({ kind: 'external', id }) as const),
    ...(undisturbed.sent.length > 0 ? [{ kind: 'outbox' } as const] : []),
    { kind: 'ack' },
  ];
  const scenarios: Attempt[][][] = [
    [[null], [null]],
    [[null, null]],
    ...faults.map((fault) => [[fault], [null, null]]),
  ];
  for (const rounds of scenarios) {
    const fault = rounds[0]?.[0] ?? null;
    const old = fault === null ? undisturbed : await subscribers.old([[fault]]);
    const rewritten = await subscribers.rewritten(rounds);
    const runs = { fault, undisturbed, old, rewritten, isAtMostOnce };
    const rule = (Object.keys(rules) as (keyof typeof rules)[]).find((name) => rules[name](runs));
    if (rule !== undefined) return { rule, rounds, old, rewritten };
  }
  return null;
}
