import { Etcd3, EtcdLeaseInvalidError } from 'etcd3';
import type { Lease } from 'etcd3';
import { Connection } from '../../../brokers/shared/connection.js';
import type { Lead } from './kept-lead.js';

/** Stores the relay's leadership in an etcd key, which expires with the leader's lease. */
export class EtcdLead implements Lead {
  private lease: Lease | null = null;
  private readonly connection = new Connection<Etcd3>({
    make: () => new Etcd3({ hosts: this.urls.split(','), dialTimeout: 5_000 }),
    end: (etcd) => {
      etcd.close();
    },
  });

  private readonly urls: string;
  private readonly key: string;

  /** Several addresses of one cluster are separated by commas. */
  constructor(urls: string, key: string) {
    this.urls = urls;
    this.key = key;
  }

  async take(milliseconds: number): Promise<boolean> {
    const etcd = await this.connection.get();
    const id = await this.prolong(etcd, Math.ceil(milliseconds / 1_000));
    const { succeeded, responses } = await etcd
      .if(this.key, 'Create', '==', 0)
      .then(etcd.put(this.key).value(id).lease(id))
      .else(etcd.get(this.key))
      .commit();
    return succeeded || responses[0]?.response_range.kvs[0]?.value.toString() === id;
  }

  async release(): Promise<void> {
    await this.lease?.revoke();
    this.lease = null;
  }

  reset(): Promise<void> {
    this.lease = null;
    return this.connection.drop();
  }

  close(): Promise<void> {
    return this.connection.close();
  }

  /** Renews the lease, or creates one, and returns its id. */
  private async prolong(etcd: Etcd3, seconds: number): Promise<string> {
    try {
      await this.lease?.keepaliveOnce();
    } catch (error) {
      if (!(error instanceof EtcdLeaseInvalidError)) throw error;
      this.lease = null; // it has expired
    }
    this.lease ??= etcd.lease(seconds, { autoKeepAlive: false });
    return this.lease.grant();
  }
}
