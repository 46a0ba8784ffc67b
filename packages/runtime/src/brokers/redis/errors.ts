import { BrokerDown, BrokerFault } from '../shared/publisher.js';
import { safeReasonOf } from '../shared/safe-reason.js';

/** What Redis says when a key, a permission or the command itself is wrong. Everything else is the server's. */
const refusal = /^(?:WRONGTYPE|NOPERM|CROSSSLOT|ERR)\b/;

/** Redis takes no write at all. Before version 7, a script says that inside an ERR. */
const takesNothing =
  /^(?:ERR .*-)?(?:READONLY|NOREPLICAS|MISCONF|LOADING|MASTERDOWN|CLUSTERDOWN|BUSY)\b|^ERR max number of clients/;

/** Redis may refuse one large value for lack of memory, and take small ones. */
const outOfMemory = /^(?:ERR .*-)?OOM\b/;

/** Whose fault it was. */
export function toRedisFault(error: unknown): Error {
  const reason = safeReasonOf(error);
  if (takesNothing.test(reason)) return new BrokerDown(reason);
  const isRefused = refusal.test(reason) && !outOfMemory.test(reason);
  return isRefused ? new Error(`Redis refused it: ${reason}`) : new BrokerFault(reason);
}

/** Sorts an answer of Redis to the service's own client, where a wrong password is no outage. Returns null for any other error. */
export function toRedisReplyFault(error: unknown): Error | null {
  const reason = safeReasonOf(error);
  if (/^(?:NOAUTH|WRONGPASS) /.test(reason)) return new Error(`Redis refused it: ${reason}`);
  const isReply = [refusal, takesNothing, outOfMemory, /^(?:TRYAGAIN|EXECABORT|MOVED|ASK) /].some((sign) =>
    sign.test(reason),
  );
  return isReply ? toRedisFault(error) : null;
}
