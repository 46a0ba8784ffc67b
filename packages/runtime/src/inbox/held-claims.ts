// Renews the claims of this process while their work runs, and ends them afterwards.

import { systemClock } from '../common/clock.js';
import { ignore } from '../core/connection/pool.js';
import type { Pool } from '../core/connection/pool.js';
import { endsInTime, runUrgently } from '../core/connection/separate-connection.js';
import { outside } from '../core/state/frames.js';
import { findPools } from '../core/state/join-link.js';
import { claimStore } from '../store/claims.js';
import type { Handle } from '../store/run.js';
import type { NotedKey } from '../store/shared/claim-store.js';
import { claimLimits, query } from './claim-database.js';
import type { MessageIds } from './message-id.js';
import { reportUnrecorded } from './unrecorded.js';

export interface HeldClaim {
  /** Marks the message as done, or frees it for another delivery. Never rejects. */
  end(isDone: boolean): Promise<void>;
}

interface Claim {
  readonly pool: Pool;
  readonly claim: NotedKey;
  readonly ids: MessageIds;
  /** The `message_type` of its record. */
  readonly note: string;
}

type Statement = (handle: Handle) => Promise<unknown>;

/** What the timer does for each claim: renew it, or repeat an end that has failed. */
const upkeep = new Map<Claim, Statement>();
let isScheduled = false;
/** The work itself may hold every connection of the pool. After this time, a renewal opens one more. */
const poolWaitMs = 1_000;

export function holdClaim(held: Claim): HeldClaim {
  upkeep.set(held, (handle) => claimStore.renew(handle, held.claim));
  schedule();
  return { end: (isDone) => endClaim(held, isDone) };
}

async function endClaim(held: Claim, isDone: boolean): Promise<void> {
  const { pool, claim, ids, note } = held;
  const end = async (handle: Handle): Promise<boolean> => {
    const isRecorded = isDone && (await claimStore.finish(handle, claim, ids.id, note));
    if (!isRecorded) await claimStore.remove(handle, claim, true);
    upkeep.delete(held);
    return isRecorded;
  };
  try {
    const isRecorded = await query(pool, end, 'end');
    if (isDone && !isRecorded)
      reportUnrecorded(claim.consumer, ids.eventId, 'Another delivery has taken its claim over.');
  } catch (error) {
    if (isDone) reportUnrecorded(claim.consumer, ids.eventId, error);
    upkeep.set(held, end);
    schedule();
    systemClock.after(claimLimits.leaseMs, () => upkeep.delete(held), false);
  }
}

function schedule(): void {
  if (isScheduled || upkeep.size === 0) return;
  isScheduled = true;
  outside(() => systemClock.after(claimLimits.renewMs, (): void => void keepUp(), false));
}

/** Leaves closed pools alone, since Prisma and MongoDB would connect again. */
async function keepUp(): Promise<void> {
  const open = findPools();
  const pools = Array.from(new Set(Array.from(upkeep.keys(), ({ pool }) => pool)));
  const rounds = pools
    .filter((pool) => open.includes(pool))
    .map((pool) => runUrgently(pool, (handle) => runUpkeep(pool, handle), poolWaitMs, true));
  await endsInTime(Promise.all(rounds), claimLimits.renewMs).catch(ignore);
  isScheduled = false;
  schedule();
}

/** One failure does not cost the others their renewal. It is thrown at the end, so that the connection is dropped. */
async function runUpkeep(pool: Pool, handle: Handle): Promise<void> {
  const errors: unknown[] = [];
  for (const held of Array.from(upkeep.keys())) {
    const statement = held.pool === pool ? upkeep.get(held) : undefined;
    await statement?.(handle).catch((error: unknown) => errors.push(error));
  }
  if (errors.length > 0) throw errors[0];
}
