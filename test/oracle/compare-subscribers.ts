import { isDeepStrictEqual } from 'node:util';
import { all, isThrowing, type Program } from './grammar.js';
import type { Answer, Attempt, Consume, Consumption } from './queue.js';
import type { Told } from './told.js';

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
  readonly told: Told;
  /** Whether two deliveries run at once, and whether the work always throws, even if a `catch` takes that. */
  readonly isAtOnce: boolean;
  readonly throws: boolean;
  /** The steps that nothing waits for. */
  readonly background: readonly string[];
}

const isAcknowledged = (answer: Answer | undefined): boolean => isDeepStrictEqual(answer?.calls, ['ack']);
const succeeds = ({ answers }: Consumption): boolean => isAcknowledged(answers[0]);
const isCalm = ({ fault, undisturbed }: Runs): boolean => fault === null && succeeds(undisturbed);
const countOf = (steps: readonly string[], step: string): number => steps.filter((each) => each === step).length;
const mayOverlap = ({ told, isAtOnce }: Runs): boolean => isAtOnce && told.answered('external', 'commit-before');

/** Returns how many deliveries may have committed a step without their record, as the owner was told. */
function partsOf(runs: Runs, step?: string): number {
  const { told, fault, rewritten, undisturbed } = runs;
  const isInParts = told.answered('external', 'commit-before');
  const isLast = step !== undefined && [undisturbed.tried.at(-1), undisturbed.lastSent].includes(step);
  if ((told.keeps || isInParts) && (!succeeds(undisturbed) || runs.throws)) return rewritten.answers.length - 1;
  if (mayOverlap(runs) && !isLast) return rewritten.answers.length - 1;
  return told.keeps && fault !== null && fault.kind !== 'ack' ? 1 : 0;
}

function differ(runs: Runs, kind: 'sent' | 'external'): boolean {
  const steps = runs.rewritten[kind];
  return !isDeepStrictEqual(runs.undisturbed[kind], partsOf(runs) > 0 ? [...new Set(steps)] : steps);
}

/** Each rule returns true if it is broken. */
const rules = {
  stalled: ({ rewritten }: Runs) => rewritten.answers.some(({ error }) => error === 'Error: stalled'),
  'leaked-transaction': ({ rewritten }: Runs) => rewritten.openTransactions > 0,
  'effect-twice': (runs: Runs) =>
    [runs.rewritten.items, runs.rewritten.stored].some((steps) =>
      steps.some((step) => countOf(steps, step) > 1 + partsOf(runs, step)),
    ),
  'ack-before-commit': ({ rewritten }: Runs) => rewritten.answers.some(({ isEarly }) => isEarly),
  /** With `keep`, an acknowledgement before the error stands, as it did. */
  'answered-twice': ({ rewritten, old, told }: Runs) =>
    rewritten.answers.some(
      ({ calls }, at) => calls.length > 1 && !(told.keeps && isDeepStrictEqual(calls, old.answers[at]?.calls)),
    ),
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
    // The argument that fails is now computed after the commit.
    const lost = runs.fault?.kind === 'step' && runs.told.logsArguments ? runs.fault.id : '';
    if (runs.background.includes(lost) && succeeds(undisturbed))
      return !isDeepStrictEqual(
        undisturbed.items.filter((step) => step !== lost),
        rewritten.items,
      );
    const isOvercome = succeeds(old) && succeeds(rewritten);
    const allowed = [undisturbed.items, ...(succeeds(undisturbed) ? [] : [[]]), ...(isOvercome ? [old.items] : [])];
    if (partsOf(runs) > 0 || (runs.told.keeps && runs.fault !== null))
      return !allowed.some((items) => items.every((step) => rewritten.items.includes(step)));
    return !allowed.some((items) => isDeepStrictEqual(items, rewritten.items));
  },
  /** With `keep`, a failed delivery and its redelivery leave what they left before. */
  'work-not-kept': ({ told, fault, old, undisturbed, rewritten, background }: Runs) => {
    if (fault?.kind === 'step' && told.logsArguments && background.includes(fault.id)) return false;
    const due = [...old.items, ...undisturbed.items];
    return (
      told.keeps &&
      fault?.kind === 'step' &&
      !succeeds(old) &&
      due.some((step) => countOf(rewritten.items, step) < countOf(due, step))
    );
  },
  'other-messages': (runs: Runs) => isCalm(runs) && differ(runs, 'sent'),
  'other-external-calls': (runs: Runs) => isCalm(runs) && differ(runs, 'external'),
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
  program: Program,
  subscribers: { readonly old: Consume; readonly rewritten: Consume },
  isAtMostOnce: boolean,
  told: Told,
): Promise<SubscriberDifference | null> {
  const undisturbed = await subscribers.old([[null]]);
  const throws = all(program.body).some(isThrowing);
  const background = all(program.body).flatMap((each) => (each.kind === 'background-write' ? each.id : []));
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
    const runs = {
      fault,
      undisturbed,
      old,
      rewritten,
      isAtMostOnce,
      told,
      throws,
      background,
      isAtOnce: rounds.some(({ length }) => length > 1),
    };
    const rule = (Object.keys(rules) as (keyof typeof rules)[]).find((name) => rules[name](runs));
    if (rule !== undefined) return { rule, rounds, old, rewritten };
  }
  return null;
}
