// Classifies an error of the service's broker client as an outage or as a rejection of the message. Recovery calls it.
import { isKafkaOutage, isKafkaRefusal } from './kafka/errors.js';
import { toRedisReplyFault } from './redis/errors.js';
import { toCallFault } from './shared/client-errors.js';
import { isFailedEntries } from './shared/failed-entries.js';
import { BrokerDown, BrokerFault, DestinationFull, Undeliverable } from './shared/publisher.js';
import type { Resender } from './shared/resender.js';
import { safeReasonOf } from './shared/safe-reason.js';

/**
 * Returns a `BrokerDown`, a `BrokerFault`, a `DestinationFull`, an `Undeliverable`, or a plain error for a rejected message.
 * Its text may be stored and logged. `names` are the row's type, destination, and job name or routing key.
 */
export function toFault(resender: Resender | undefined, error: unknown, names: readonly string[] = []): Error {
  if (error instanceof BrokerFault || error instanceof Undeliverable) return error;
  if (isKafkaRefusal(error)) return new Error(safeReasonOf(error));
  if (isKafkaOutage(error) || resender?.isOutage?.(error) === true) return new BrokerDown(safeReasonOf(error));
  // Nest's clients and a package's function pass these errors on too, so no one resender knows them.
  return toRedisReplyFault(error) ?? toCallFault(error, names);
}

/** Whether a direct publish failed because of an outage, so that recovery takes over. A full queue is not an outage. */
export function isOutageOfSend(resender: Resender | undefined, error: unknown, names: readonly string[]): boolean {
  if (isFailedEntries(error)) return error.entryErrors.every((each) => isOutageOfSend(resender, each, names));
  const fault = toFault(resender, error, names);
  return fault instanceof BrokerFault && !(fault instanceof DestinationFull);
}
