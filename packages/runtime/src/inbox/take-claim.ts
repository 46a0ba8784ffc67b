// Decides whether a delivery runs. It takes the claim on its message, finds the message done, or waits for another's claim.

import { systemClock } from '../common/clock.js';
import { randomUUID } from '../common/random-uuid.js';
import { claimStore } from '../store/claims.js';
import type { Handle } from '../store/run.js';
import type { InboxEntry, InboxKey, NotedKey } from '../store/shared/claim-store.js';
import { log } from '../telemetry/logger.js';
import { choosePool, claimLimits, notePoolFailure, query } from './claim-database.js';
import { read } from './fields.js';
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
  /** Called each time that another delivery is seen to hold the claim. */
  noteRival(entry: InboxEntry): void;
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

/**
 * Never rejects. `onCopy` is called when the delivery turns out to be a copy of one that is running. Until then, it may be
 * the redelivery of a process that has died.
 */
export async function takeClaim(
  consumer: string,
  ids: MessageIds,
  onCopy: () => void,
): Promise<HeldClaim | 'duplicate' | 'unrecorded'> {
  try {
    const pool = choosePool();
    const run = ids.job === undefined ? null : await readJobRun(ids);
    const note = noteRun(`claimed by ${processId}/${(claimCount += 1)}`, ids, run);
    let [current, other] = [ids, withOwnKey(ids)];
    for (let round = 0; round < maxVacantRounds; round++) {
      const claim = { id: toClaimId(current.id), consumer, note };
      const request = { ids: current, run, claim, otherId: other.id, noteRival: watchRival(ids, run, onCopy) };
      let attempt = await query(pool, (handle) => tryToClaim(handle, request));
      if (attempt === 'busy') {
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

/** A rival is alive if it is in this process, or if its claim is younger than it was. */
function watchRival(ids: MessageIds, run: JobRun | null, onCopy: () => void): Request['noteRival'] {
  let lastAgeMs = -Infinity;
  return ({ note, ageMs }) => {
    if (ageMs < lastAgeMs || note.includes(processId) || isFirstDelivery(ids, run)) onCopy();
    lastAgeMs = ageMs;
  };
}

/** Bull, BullMQ, RabbitMQ and JetStream tell whether another process has had this very message. */
function isFirstDelivery({ envelopes }: MessageIds, run: JobRun | null): boolean {
  if (run !== null) return run.stalls === 0;
  return envelopes.some((each) => (read(read(each, 'fields'), 'redelivered') ?? read(each, 'redelivered')) === false);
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
async function judge(handle: Handle, key: InboxKey, entry: InboxEntry, request: Request): Promise<Attempt> {
  const { ids, run } = request;
  const { isClaim, note, ageMs } = entry;
  if (isOfOtherMessage(note, ids)) return 'other-key';
  const hasExpired = isClaim && ageMs > claimLimits.leaseMs;
  if (hasExpired || explainRepeat(note, run) !== null) {
    await claimStore.remove(handle, { ...key, note }, isClaim);
    return 'vacant';
  }
  if (isClaim) {
    request.noteRival(entry);
    return 'busy';
  }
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
