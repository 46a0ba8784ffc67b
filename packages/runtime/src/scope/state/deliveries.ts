// An inbox records a delivery after its work has ended. A shutdown that only waits for the work must not close the pool
// or the channel in between.

import { settlesWithin, systemClock } from '../../common/clock.js';
import { processWide } from '../../common/process-wide.js';
import { nextTurn } from '../../common/real-timers.js';

export interface OpenDelivery {
  isWorkOver: boolean;
  /** Call it when the inbox returns to its subscriber. */
  close(): void;
}

const patienceMs = 10_000;
const open = processWide('openDeliveries', new Map<OpenDelivery, Promise<void>>());

export function openDelivery(): OpenDelivery {
  let resolveEnd: (() => void) | undefined;
  const delivery = {
    isWorkOver: false,
    close(): void {
      open.delete(delivery);
      resolveEnd?.();
    },
  };
  open.set(delivery, new Promise((resolve) => (resolveEnd = resolve)));
  return delivery;
}

export function hasOpenDeliveries(): boolean {
  return open.size > 0;
}

/** Resolves when finished work is recorded, and its subscriber has had a turn to acknowledge it. */
export async function waitForRecords(): Promise<void> {
  // The shutdown may learn of the work's end before the inbox does.
  await nextTurn();
  const ends = Array.from(open).flatMap(([{ isWorkOver }, end]) => (isWorkOver ? [end] : []));
  await settlesWithin(systemClock, patienceMs, Promise.all(ends), true);
  await nextTurn();
}
