// Decides whether a delivery runs. It takes the claim on its message, finds the message done, or waits for another's claim.

import { systemClock } from '../common/clock.js';
import { randomUUID } from '../common/random-uuid.js';
import { claimStore } from '../store/claims.js';
import type { Handle } from '../store/run.js';
import type { InboxEntry, InboxKey, NotedKey } from '../store/shared/claim-store.js';
import { log } from '../telemetry/logger.js';
import { choosePool, claimLimits, notePoolFailure, query } from './claim-database.js';
import { holdClaim } from './held-claims.js';
import type { HeldClaim } from './held-claims.js';
import { explainRepeat, isOfOtherMessage, noteRun, readJobRun } from './job-runs.js';
import type { JobRun } from './job-runs.js';
import { toUuid, withOwnKey } from './message-id.js';
import type { MessageIds } from './message-id.js';
import { reportUnrecorded } from './unrecorded.js';

interface Request {
  readonly ids: MessageIds;
  readonly run: JobRun | null;
  readonly claim: NotedKey;
  /** The other key under which a copy may have been claimed. */
  readonly otherId: string;
}

/**
 * `busy`: a copy holds the claim. `vacant`: the row that was in the way is gone. `other-key`: this key belongs to
 * another message, or a copy has the other one.
 */
type Attempt = 'taken' | 'duplicate' | 'busy' | 'vacant' | 'other-key';

const longWaitMs = 60_000;
const maxVacantRounds = 50;
const processId = randomUUID();
let claimCount = 0;

/** Never rejects. `onWait` is called when the delivery has to wait for another one. */
export async function takeClaim(
  consumer: string,
  ids: MessageIds,
  onWait: () => void,
): Promise<HeldClaim | 'duplicate' | 'unrecorded'> {
  try {
    const pool = choosePool();
    const run = ids.job === undefined ? null : await readJobRun(ids);
    const note = noteRun(`claimed by ${processId}/${(claimCount += 1)}`, ids, run);
    let [current, other] = [ids, withOwnKey(ids)];
    for (let round = 0; round < maxVacantRounds; round++) {
      const claim = { id: toClaimId(current.id), consumer, note };
      const request = { ids: current, run, claim, otherId: other.id };
      let attempt = await query(pool, (handle) => tryToClaim(handle, request));
      if (attempt === 'busy') {
        onWait();
        attempt = await waitWhileBusy(request, () => query(pool, (handle) => inspectRival(handle, request)));
        round = 0;
      }
      if (attempt === 'duplicate') return attempt;
      if (attempt === 'taken') return holdClaim({ pool, claim, ids: current, note: noteRun('', ids, run) });
      if (attempt === 'other-key') [current, other] = [other, current];
    }
    throw new Error("A row is in the way, but cannot be read or deleted. Run 'outboxify check --db'.");
  } catch (error) {
    notePoolFailure();
    reportUnrecorded(consumer, ids.eventId, error);
    return 'unrecorded';
  }
}

function toClaimId(id: string): string {
  return claimStore.sharesKey ? id : toUuid(`claim ${id}`);
}

async function tryToClaim(handle: Handle, request: Request): Promise<Attempt> {
  const isInserted = await claimStore.insert(handle, request.claim);
  return isInserted ? checkRecords(handle, request) : inspectRival(handle, request);
}

/** Looks for rows under other keys. It has to follow the claim, since a rival could finish between the two. */
async function checkRecords(handle: Handle, request: Request): Promise<Attempt> {
  const { ids, claim, otherId } = request;
  const keys = new Set([ids.id, ...(ids.hasFormerId ? [ids.eventId] : []), toClaimId(otherId), otherId]);
  keys.delete(claim.id);
  for (const id of Array.from(keys)) {
    const key = { id, consumer: claim.consumer };
    const row = await claimStore.find(handle, key);
    if (row === null || (row.isClaim && id !== toClaimId(otherId))) continue;
    const outcome = await judge(handle, key, row, request);
    if (outcome === 'vacant' || (outcome === 'other-key' && id !== ids.id)) continue;
    await claimStore.remove(handle, claim, true);
    return outcome === 'duplicate' ? outcome : 'other-key';
  }
  return 'taken';
}

async function inspectRival(handle: Handle, request: Request): Promise<Attempt> {
  const { claim } = request;
  const entry = await claimStore.find(handle, claim);
  if (entry === null) return 'vacant';
  // An attempt that is repeated after a deadlock finds its own claim.
  if (entry.isClaim && entry.note === claim.note) return checkRecords(handle, request);
  return judge(handle, claim, entry, request);
}

/** Removes a row that no longer counts, and counts a duplicate on a record that does. */
async function judge(handle: Handle, key: InboxKey, entry: InboxEntry, { ids, run }: Request): Promise<Attempt> {
  const { isClaim, note, ageMs } = entry;
  if (isOfOtherMessage(note, ids)) return 'other-key';
  const hasExpired = isClaim && ageMs > claimLimits.leaseMs;
  if (hasExpired || explainRepeat(note, run) !== null) {
    await claimStore.remove(handle, { ...key, note }, isClaim);
    return 'vacant';
  }
  if (isClaim) return 'busy';
  await claimStore.countDuplicate(handle, key);
  return 'duplicate';
}

/** While the database fails, the rival's claim counts for as long as it could still be valid. */
async function waitWhileBusy({ ids, claim }: Request, inspect: () => Promise<Attempt>): Promise<Attempt> {
  const line = `a copy of the event ${ids.eventId} has waited a minute for '${claim.consumer}' to finish the first delivery.`;
  const cancelWarning = systemClock.after(longWaitMs, () => log.warn(line), false);
  let seenAt = systemClock.now();
  try {
    for (let pauseMs = 10; ; pauseMs = Math.min(2 * pauseMs, claimLimits.pollMs)) {
      await new Promise<void>((resolve) => systemClock.after(pauseMs, resolve, true));
      try {
        const attempt = await inspect();
        if (attempt !== 'busy') return attempt;
        seenAt = systemClock.now();
      } catch (error) {
        if (systemClock.now() - seenAt > claimLimits.leaseMs) throw error;
      }
    }
  } finally {
    cancelWarning();
  }
}
