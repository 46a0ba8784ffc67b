// Keeps a relay's leadership by renewing its lease on Redis or etcd.

import { performance } from 'perf_hooks';
import { reasonOf, within } from '../../../brokers/shared/publisher.js';
import { jsonLog } from '../../../telemetry/relay-log.js';
import type { Leader, LeadTimes } from '../leader.js';

/** A lease on a server that all relays can reach. One relay has it until it releases it or fails to renew it. */
export interface Lead {
  /** Acquires or renews the lease. Returns false while another relay has it. */
  take(milliseconds: number): Promise<boolean>;
  /** Releases the lease. */
  release(): Promise<void>;
  /** Called after an error, so that the next `take` starts with a new connection. */
  reset(): Promise<void>;
  close(): Promise<void>;
}

/**
 * Elects the leading relay through an `EtcdLead`, `IoredisLead` or `RedisLead`. It takes the lease before each batch,
 * and renews it while the batch is published. A relay that stalls for longer than the lease can lose the leadership.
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
      if (this.isHeld) await within(this.times.leaseMs, this.lead.release(), 'releasing the leadership');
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
      const isMine = await within(leaseMs / 2, this.lead.take(leaseMs), 'the leader election');
      this.isUnknown = false;
      return isMine;
    } catch (error) {
      if (!this.isUnknown)
        jsonLog('warn', 'leader-unknown', {
          reason: reasonOf(error),
          meaning: 'this relay publishes nothing until the leader is known',
        });
      this.isUnknown = true;
      await this.lead.reset();
      return false;
    }
  }
}
