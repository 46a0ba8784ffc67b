// When the first row of a backlog keeps failing, either the broker is down or that message is bad. This file chooses a
// later row, the witness, which the lane sends to find out.
import { BrokerDown } from '../../brokers/shared/publisher.js';
import type { ListedRow } from '../../store/shared/recovery-store.js';
import { hasKey } from './choose-rows.js';
import { shortCount } from './hold.js';
import { isDoubtful } from './send-rows.js';

/** The minimum time between two witnesses. Each may overtake earlier rows if the broker recovers just then. */
const witnessMs = 3_000;

export class Witnesses {
  /** The first row's failure has taken the connection with it, so the next witness has to go alone. */
  goesAlone = false;
  private triedAt = -Infinity;
  /** The last witness has failed in a way that may be its own fault, so the next round tries many rows, whatever their keys. */
  private isBold = false;
  private readonly failed = new Set<string>();

  /** Returns the witnesses for the first of the free rows, if it is time for any. `listNewest` returns the backlog's last rows, in order. */
  async choose(
    [head, ...others]: readonly ListedRow[],
    now: number,
    listNewest: () => Promise<readonly ListedRow[]>,
  ): Promise<readonly ListedRow[]> {
    if (head === undefined || head.ageMs < witnessMs || now - this.triedAt < witnessMs) return [];
    // In a long backlog, the rows at hand may all share the head's fault, so the witness comes from the other end.
    const looksFar = others.length >= shortCount && (this.isBold || !hasKey(head));
    const rows = looksFar ? await listNewest() : others;
    if (rows.every(({ id }) => this.failed.has(id))) this.failed.clear();
    const untried = rows.filter(({ id }) => !this.failed.has(id));
    // The first row of another key overtakes nothing. Another type, and a late row, are the least likely to share the head's fault.
    const keys = new Set([head.aggregateId]);
    const firsts = rows.filter(({ aggregateId }) => !keys.has(aggregateId) && keys.add(aggregateId));
    const harmless = firsts.filter((row) => untried.includes(row));
    const candidates = (harmless.length > 0 && !this.isBold ? harmless : untried).reverse();
    const best = candidates.find(({ type }) => type !== head.type) ?? candidates[0];
    if (best === undefined) return [];
    // A message that would pass may stand between many that fail.
    return this.isBold && !this.goesAlone ? [best, ...others.filter(({ id }) => id !== best.id)] : [best];
  }

  /**
   * Takes the errors of a witness that has failed, and of the first row if that went before it. A witness that did not
   * reach the broker proves nothing, because the first row may have broken the connection. If both errors could be
   * the messages' own fault, every second round tries many rows.
   */
  onFailed(id: string, now: number, fault: unknown, headFault: unknown): void {
    const wasUnreached = fault instanceof BrokerDown;
    const wasAlone = this.goesAlone;
    if (wasAlone && wasUnreached) return;
    this.goesAlone = wasUnreached && isDoubtful(headFault);
    if (this.goesAlone) return;
    this.triedAt = now;
    this.isBold = !this.isBold && isDoubtful(fault) && (wasAlone || isDoubtful(headFault));
    if (!wasUnreached) this.failed.add(id);
  }

  /** A message has passed. */
  reset(): void {
    this.goesAlone = false;
    this.isBold = false;
    this.failed.clear();
  }
}
