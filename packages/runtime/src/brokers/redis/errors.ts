// Classifies a Redis error as a rejection of the message or as an outage, for the relay and for recovery.

import { BrokerDown, BrokerFault } from '../shared/publisher.js';
import { safeReasonOf } from '../shared/safe-reason.js';

/** Redis's errors for a wrong key type, permission or command. Any other error counts as an outage. */
const refusal = /^(?:WRONGTYPE|NOPERM|CROSSSLOT|ERR)\b/;

/** Redis takes no write at all. Before version 7, a script says that inside an ERR. */
const takesNothing =
  /^(?:ERR .*-)?(?:READONLY|NOREPLICAS|MISCONF|LOADING|MASTERDOWN|CLUSTERDOWN|BUSY)\b|^ERR max number of clients/;

/** Redis may refuse one large value for lack of memory, and take small ones. */
const outOfMemory = /^(?:ERR .*-)?OOM\b/;

export function isOutOfMemory(error: unknown): boolean {
  return outOfMemory.test(safeReasonOf(error));
}

/** Returns a plain error if Redis has rejected the message, and otherwise a `BrokerFault`. */
export function toRedisFault(error: unknown): Error {
  const reason = safeReasonOf(error);
  if (takesNothing.test(reason)) return new BrokerDown(reason);
  const isRefused = refusal.test(reason) && !outOfMemory.test(reason);
  return isRefused ? new Error(`Redis refused it: ${reason}`) : new BrokerFault(reason);
}

/**
 * Classifies a Redis error reply to the service's own client. A wrong password is not an outage. Returns null for any
 * other error.
 */
export function toRedisReplyFault(error: unknown): Error | null {
  const reason = safeReasonOf(error);
  if (/^(?:NOAUTH|WRONGPASS) /.test(reason)) return new Error(`Redis refused it: ${reason}`);
  const isReply = [refusal, takesNothing, outOfMemory, /^(?:TRYAGAIN|EXECABORT|MOVED|ASK) /].some((sign) =>
    sign.test(reason),
  );
  return isReply ? toRedisFault(error) : null;
}
