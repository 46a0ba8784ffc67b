// An inbox records a delivery after its work has ended. A shutdown that only waits for the work must not close the pool
// or the channel in between.

import { settlesWithin, systemClock } from '../../common/clock.js';
import { processWide } from '../../common/process-wide.js';
import { nextTurn } from '../../common/real-timers.js';

export interface OpenDelivery {
  isWorkOver: boolean;
  /** The channel of amqplib that it came from, if that is known. */
  readonly channel?: object | undefined;
  /** Call it when the inbox returns to its subscriber. */
  close(): void;
}

const patienceMs = 10_000;
const open = processWide('openDeliveries', new Map<OpenDelivery, Promise<void>>());

export function openDelivery(channel?: object): OpenDelivery {
  let resolveEnd: (() => void) | undefined;
  const delivery = {
    isWorkOver: false,
    channel,
    close(): void {
      open.delete(delivery);
      resolveEnd?.();
    },
  };
  open.set(delivery, new Promise((resolve) => (resolveEnd = resolve)));
  return delivery;
}

type Filter = (delivery: OpenDelivery) => boolean;

export function hasOpenDeliveries(isWanted: Filter = () => true): boolean {
  return Array.from(open.keys()).some(isWanted);
}

/** Resolves when finished work is recorded, and its subscriber has had a turn to acknowledge it. */
export async function waitForRecords(isWanted: Filter = () => true): Promise<void> {
  // The shutdown may learn of the work's end before the inbox does.
  await nextTurn();
  const ends = Array.from(open).flatMap(([delivery, end]) => (delivery.isWorkOver && isWanted(delivery) ? [end] : []));
  await settlesWithin(systemClock, patienceMs, Promise.all(ends), true);
  await nextTurn();
}
