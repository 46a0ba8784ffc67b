// Implements `skipDuplicates`, which claims a message before the subscriber's work and marks it as done afterwards.

import { hasMethod } from '../common/reflection.js';
import { ignore } from '../core/connection/pool.js';
import { openDelivery } from '../core/state/deliveries.js';
import { openFrame } from '../core/state/frames.js';
import { findOneWrite } from '../core/state/scope.js';
import { log } from '../telemetry/logger.js';
import { batches, joinBatch } from './batches.js';
import { isUnitTest } from './claim-database.js';
import { findChannel } from './client-hooks.js';
import { delayStart } from './delayed-start.js';
import { read } from './fields.js';
import type { HeldClaim } from './held-claims.js';
import { findCandidates, identify } from './message-id.js';
import type { MessageIds } from './message-id.js';
import { hideIds, isCalledByOwnWork, leaveClaim, runClaimed } from './passed-on-ids.js';
import { reportDelivery } from './reports.js';
import { reportUnrecorded } from './unrecorded.js';
import { takeClaim } from './take-claim.js';

type Callback = (...args: unknown[]) => unknown;
type Work = (answer?: Callback) => unknown;
type Options = Partial<Record<'ack' | 'done', Callback>>;
type End = HeldClaim['end'];

/**
 * Runs `work`, unless `consumer` has already handled this message: then it resolves to undefined. A copy that arrives
 * meanwhile waits. The work runs in no transaction, so after an error or a crash the next delivery runs all of it again.
 * It also runs if the message has no id, or if the inbox cannot be written. Keep the `consumer` name when you move the code.
 */
export function skipDuplicates<T>(
  consumer: string,
  message: unknown,
  work: () => T | PromiseLike<T>,
): Promise<T | undefined>;
/**
 * Options are for work that answers the broker itself, through the function that it is passed. With `ack`, the message is done only
 * if the work has called that. With `done`, the work lasts until it calls that callback, and has failed if it passes
 * an error. For a duplicate, the inbox makes the call.
 */
export function skipDuplicates<T, Answer>(
  consumer: string,
  message: unknown,
  options: { readonly ack: Answer } | { readonly done: Answer },
  work: (answer: Answer) => T | PromiseLike<T>,
): Promise<T | undefined>;
export async function skipDuplicates(consumer: string, message: unknown, ...rest: unknown[]): Promise<unknown> {
  const [options, work] = (rest.length > 1 ? rest : [{}, ...rest]) as [Options, Work];
  if (batches.last !== null || lastStarts.has(consumer)) await joinBatch();
  const ids = findIdsToClaim(consumer, message);
  const canStartAtOnce = ids === null && !lastStarts.has(consumer);
  const noteStart = canStartAtOnce ? ignore : delayStart(ids ?? findCandidates(message));
  const claim = canStartAtOnce ? 'unrecorded' : await claimInOrder(consumer, ids);
  noteStart();
  if (ids === null) return runWork(work, options, () => Promise.resolve());
  reportDelivery(consumer, ids.eventId, claim !== 'duplicate');
  if (claim === 'duplicate') {
    await (options.ack === undefined ? options.done?.() : acknowledge(options.ack, []));
    return undefined;
  }
  const showIds = hideIds(ids);
  const delivery = openDelivery(findChannel(ids.envelopes));
  const end: End = async (isDone) => {
    delivery.isWorkOver = true;
    // After a success, a timer of the work may still dispatch the message again.
    if (!isDone) showIds();
    if (claim !== 'unrecorded') await claim.end(isDone);
    delivery.close();
  };
  return runWork((answer) => runClaimed(consumer, ids, () => work(answer)), options, end);
}

/** Returns null if the work has to run without a claim. */
function findIdsToClaim(consumer: string, message: unknown): MessageIds | null {
  const ids = isUnitTest() ? null : identify(message);
  if (ids === null || ids.isPassedOn || isCalledByOwnWork(consumer, ids)) return null;
  const scope = openFrame()?.scope;
  if (scope === undefined || scope.quiet !== undefined) return ids;
  reportUnrecorded(
    consumer,
    ids.eventId,
    'The scope around it could roll the work back. Put the inbox around that scope.',
  );
  return null;
}

/** For each consumer, resolves when its latest delivery has started or stepped aside. */
const lastStarts = new Map<string, Promise<void>>();

/** By consumer and message: resolves when the delivery that came first has its claim, or is known to be a copy. */
const firstClaims = new Map<string, Promise<void>>();

/**
 * Claims are written side by side, but the work starts in the order in which the messages arrived. Only a copy of running work
 * steps aside: a message that waits for the claim of a dead process keeps its place.
 */
async function claimInOrder(consumer: string, ids: MessageIds | null): Promise<HeldClaim | 'duplicate' | 'unrecorded'> {
  const previous = lastStarts.get(consumer);
  let resolveStart: (after?: Promise<void>) => void = ignore;
  const start = new Promise<void>((resolve) => (resolveStart = resolve));
  lastStarts.set(consumer, start);
  void start.then(() => lastStarts.get(consumer) === start && lastStarts.delete(consumer));
  const claim = ids === null ? 'unrecorded' : await claimInTurn(consumer, ids, () => resolveStart(previous));
  await previous;
  resolveStart();
  return claim;
}

/** A copy must not take the claim ahead of its original, whose place in the order is earlier. */
async function claimInTurn(consumer: string, ids: MessageIds, onCopy: () => void): ReturnType<typeof takeClaim> {
  const key = `${ids.id} ${ids.fingerprint} ${consumer}`;
  const first = firstClaims.get(key);
  if (first !== undefined) return first.then(() => takeClaim(consumer, ids, onCopy));
  let pass: () => void = ignore;
  const own = new Promise<void>((resolve) => (pass = resolve));
  firstClaims.set(key, own);
  void own.then(() => firstClaims.delete(key));
  const stepAside = (): void => {
    pass();
    onCopy();
  };
  return takeClaim(consumer, ids, stepAside).finally(pass);
}

async function runWork(work: Work, { ack, done }: Options, end: End): Promise<unknown> {
  if (done !== undefined) return runWithCallback(work, done, end);
  let isAcknowledged = ack === undefined;
  let isDone = false;
  try {
    const result = await work(
      ack &&
        ((...args) => {
          isAcknowledged = true;
          return leaveClaim(() => acknowledge(ack, args));
        }),
    );
    // A scope of one write around the subscriber may still hold its last write.
    await findOneWrite(openFrame()?.scope)?.commitSoFar();
    isDone = isAcknowledged && !isUnfinished(result);
    return result;
  } finally {
    await end(isDone);
  }
}

/**
 * Only logs an error, such as that of a closed channel. The work then runs to its end and is recorded, so that the
 * broker's redelivery is skipped. After a thrown error, nothing would tell how much of the work had been done.
 */
function acknowledge(ack: Callback, args: unknown[]): unknown {
  const report = (error: unknown): void =>
    log.error('a message could not be acknowledged, so it will come again.', error);
  try {
    const result = ack(...args);
    return hasMethod(result, 'then') ? Promise.resolve(result).catch(report) : result;
  } catch (error) {
    return report(error);
  }
}

/** True for golevelup's `Nack`, and for an observable, whose work has not run yet. */
function isUnfinished(result: unknown): boolean {
  return typeof read(result, 'requeue') === 'boolean' || hasMethod(result, 'subscribe');
}

/** As in Bull, an error that the work throws at once goes to the callback, and a rejection does not. */
async function runWithCallback(work: Work, done: Callback, end: End): Promise<unknown> {
  let ending: Promise<void> | undefined;
  let answering: Promise<unknown> | undefined;
  const answer: Callback = (...args) => {
    ending ??= end(!args[0]);
    answering = ending.then(() => leaveClaim(() => done(...args)));
  };
  let result: unknown;
  try {
    result = work(answer);
  } catch (error) {
    answer(error);
  }
  try {
    return await result;
  } catch (error) {
    await (ending ??= end(false));
    throw error;
  } finally {
    await answering;
  }
}
