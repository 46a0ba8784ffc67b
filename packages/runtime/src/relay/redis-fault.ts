import { BrokerFault, reasonOf } from './publisher.js';

/** What Redis says when a key, a permission or the command itself is wrong. Everything else is the server's: it reads its data, is a replica, or is full, and a script can say that in an ERR. */
const refusal = /^(?:WRONGTYPE|NOPERM|ERR)\b(?!.*-(?:OOM|READONLY|MISCONF)\b)/;

/** Whose fault it was. */
export function toRedisFault(error: unknown): Error {
  const reason = reasonOf(error);
  return refusal.test(reason) ? new Error(`Redis refused it: ${reason}`) : new BrokerFault(reason);
}
