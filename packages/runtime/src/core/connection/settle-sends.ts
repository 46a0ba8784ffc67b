// Lets the closing of a pool wait until finished sends are marked as sent. Otherwise recovery would repeat them.
import { setTimeout } from 'timers';
import { isTestRun } from '../../common/mocks.js';
import { endsInTime } from './separate-connection.js';
import { flushSendNotes, hasNotes } from '../sends/mark-sent.js';
import { heldRows } from '../sends/recovery-link.js';

const pollMs = 5;

/** A test double may never answer. */
export function isSettled(): boolean {
  return !hasNotes() && (isTestRun || heldRows.size === 0);
}

/** Resolves when each send of this process has failed or is noted, and after two seconds at the latest. */
export async function settleSends(): Promise<void> {
  let isOver = false;
  const wait = async (): Promise<void> => {
    await flushSendNotes();
    if (isOver || isSettled()) return;
    await new Promise((resolve) => setTimeout(resolve, pollMs));
    return wait();
  };
  await endsInTime(wait());
  isOver = true;
}
