// Regularly renews the rows that this process is still sending, so that recovery in another process does not send them
// too.
import type { RecoveryStore } from '../../store/shared/recovery-store.js';
import type { Host } from './host.js';
import type { Settings } from './options.js';

const idsPerStatement = 1_000;
/** A send may never end, or never begin. The limit is an hour by default, since an outage that outlasts it repeats queued messages. */
const maxGracePeriods = 120;

export class Heartbeat {
  /** The rows that recovery has claimed. The value is true if their client has not answered in time. */
  readonly claimed = new Map<string, boolean>();
  private readonly retries: (() => unknown)[] = [];
  /** By id: how many beats in a row have renewed it. */
  private renewals = new Map<string, number>();
  private isBeating = false;

  private readonly host: Host;

  constructor(host: Host) {
    this.host = host;
  }

  /** Takes a write that has failed, to make it again at the next beat. */
  retry(write: () => unknown): void {
    this.retries.push(write);
  }

  /** Extends the rows that were held at the last beat too. */
  async beat(store: RecoveryStore, settings: Settings): Promise<void> {
    if (this.isBeating) return;
    const { heldRows } = this.host;
    for (const retry of this.retries.splice(0)) retry();
    // The handler that stored a row may let go of it after recovery has claimed it.
    this.claimed.forEach((_, id) => heldRows.set(id, heldRows.get(id) ?? true));
    const ids = Array.from(heldRows).flatMap(([id, isSeen]) => (isSeen ? [id] : []));
    heldRows.forEach((_, id) => heldRows.set(id, true));
    this.isBeating = true;
    try {
      await this.extend(store, ids, settings);
      this.releaseOverdue(ids, settings);
    } finally {
      this.isBeating = false;
    }
  }

  private releaseOverdue(renewed: readonly string[], { beatMs, graceMs }: Settings): void {
    this.renewals = new Map(renewed.map((id): [string, number] => [id, (this.renewals.get(id) ?? 0) + 1]));
    this.renewals.forEach((count, id) => {
      if (count * beatMs < maxGracePeriods * graceMs) return;
      this.claimed.delete(id);
      this.host.heldRows.delete(id);
    });
  }

  /** An unanswered row gets a shorter extension, so that it counts as stuck and later rows may overtake it. */
  async extend(store: RecoveryStore, ids: readonly string[], settings: Settings): Promise<void> {
    const { selection, holdMs, freshClaimMs } = settings;
    for (const isSilent of [true, false]) {
      const own = ids.filter((id) => (this.claimed.get(id) === true) === isSilent);
      const heldMs = isSilent ? holdMs - freshClaimMs : holdMs;
      for (let at = 0; at < own.length; at += idsPerStatement)
        await store.extend(own.slice(at, at + idsPerStatement), selection.dueAfterMs, heldMs);
    }
  }
}
