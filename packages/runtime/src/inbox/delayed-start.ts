// An inbox delays the start of the work. This keeps the client from taking the subscriber for idle or dead meanwhile.

import { systemClock } from '../common/clock.js';
import { hasMethod } from '../common/reflection.js';
import { findSubscription, hookClients } from './client-hooks.js';
import { callMethod } from './fields.js';
import type { MessageIds } from './message-id.js';

/** KafkaJS itself leaves out a heartbeat that is not due. */
const heartbeatMs = 500;

hookClients();

/** Returns the function to call when the work begins, or is skipped. */
export function delayStart({ envelopes }: Pick<MessageIds, 'envelopes'>): () => void {
  const subscription = envelopes.map(findSubscription).find((each) => each !== undefined);
  const beating = [...envelopes, subscription].find((each) => hasMethod(each, 'heartbeat') || isOfJetStream(each));
  let cancelBeat = ignore;
  const scheduleBeat = (): void => void (cancelBeat = systemClock.after(heartbeatMs, beat, false));
  const beat = (): void => {
    // The client meets the error of a rebalance again at its own next heartbeat.
    Promise.resolve(callMethod(beating, isOfJetStream(beating) ? 'working' : 'heartbeat')).catch(ignore);
    scheduleBeat();
  };
  if (beating !== undefined) scheduleBeat();
  let resolveStart = ignore;
  const start = new Promise<void>((resolve) => (resolveStart = resolve));
  subscription?.waiting?.add(start);
  return () => {
    cancelBeat();
    subscription?.waiting?.delete(start);
    resolveStart();
  };
}

function isOfJetStream(message: unknown): boolean {
  return hasMethod(message, 'working') && hasMethod(message, 'nak');
}

function ignore(): void {
  // Nothing to do.
}
