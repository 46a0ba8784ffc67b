import { performance } from 'perf_hooks';
import { reasonOf, within } from '../../../brokers/shared/publisher.js';
import { jsonLog } from '../../../telemetry/relay-log.js';
import type { Leader, LeadTimes } from '../leader.js';

/** A lease on a server that all relays can reach: one of them has it, until it gives it back or does not prolong it in time. */
export interface Lead {
  /** Takes or prolongs it; false while another relay has it. */
  take(milliseconds: number): Promise<boolean>;
  /** Gives it back. */
  release(): Promise<void>;
  /** Called after a fault: the next `take` is to start with a connection that works. */
  reset(): Promise<void>;
  close(): Promise<void>;
}

/**
 * Asks the server before each batch, and prolongs the lease while the batch is published. A relay that stood still for longer
 * than that is not the leader when it goes on; what it was publishing, its rows tell: they are another relay's by then.
 */
export class KeptLead implements Leader {
  private beat: NodeJS.Timeout | undefined;
  private keepUntil = 0;
  private isHeld = false;
  private isUnknown = false;

  private readonly lead: Lead;
  private readonly times: LeadTimes;

  constructor(lead: Lead, times: LeadTimes) {
    this.lead = lead;
    this.times = times;
  }

  isMine(): Promise<boolean> {
    this.keepUntil = performance.now() + this.times.batchMs;
    return this.ask();
  }

  async end(): Promise<void> {
    this.keepUntil = 0;
    clearTimeout(this.beat);
    try {
      if (this.isHeld) await within(this.times.leaseMs, this.lead.release(), 'giving the lead back');
    } finally {
      await this.lead.close();
    }
  }

  private async ask(): Promise<boolean> {
    this.isHeld = await this.take();
    clearTimeout(this.beat);
    if ((this.isHeld || this.isUnknown) && performance.now() < this.keepUntil)
      this.beat = setTimeout((): void => void this.ask(), this.times.leaseMs / 3).unref();
    return this.isHeld;
  }

  private async take(): Promise<boolean> {
    const { leaseMs } = this.times;
    try {
      const isMine = await within(leaseMs / 2, this.lead.take(leaseMs), 'asking who leads');
      this.isUnknown = false;
      return isMine;
    } catch (error) {
      if (!this.isUnknown)
        jsonLog('warn', 'leader-unknown', {
          reason: reasonOf(error),
          meaning: 'no relay works until that can be told',
        });
      this.isUnknown = true;
      await this.lead.reset();
      return false;
    }
  }
}
