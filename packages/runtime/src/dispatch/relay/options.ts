// The types of the relay's settings and optional parts. `read-options` reads the settings from the environment.

import type { ClaimedRow, ClaimLimits, RowInOrder } from '../../store/shared/claimed-row.js';
import type { Database, Transaction } from '../../store/shared/database.js';
import type { BatchResult } from '../engine/batch.js';
import type { Leader, LeadTimes } from './leader.js';

/**
 * The relay's optional features: ordering, leader election, wake-ups and low-priority types. A setting that needs a
 * missing part stops the relay.
 */
export interface OptionalParts {
  /** Needed for `OUTBOX_ORDER=aggregate`. */
  readonly ordering?: {
    claim(
      transaction: Transaction,
      limits: ClaimLimits,
      heldUp: Map<string, number>,
      afterFailed: 'block' | 'skip',
    ): Promise<readonly RowInOrder[]>;
    headsOf(rows: readonly RowInOrder[]): readonly RowInOrder[];
    publish(rows: readonly RowInOrder[], publish: Publish, limitMs: number): Promise<BatchResult>;
  };
  /** Applies if `OUTBOX_ORDER` is not set. */
  readonly defaultOrder?: 'none' | 'aggregate';
  /** False if the service had recovery from the start. Without `OUTBOX_CUT_OVER_AT`, every pending row is then sent. */
  readonly needsCutOver?: boolean;
  /**
   * With `on-request`, a captured message that the direct publish has sent is sent again only if `repeat` of the
   * service's `startRecovery` lists it. Without this option, every pending row is sent at once.
   */
  readonly repeat?: 'on-request';
  /** By the value of `OUTBOX_LEADER`. */
  readonly leaders?: readonly (readonly [string, (url: string, times: LeadTimes, database: Database) => Leading])[];
  /** Needed for `OUTBOX_LISTEN_URL`. */
  readonly listen?: (url: string, wake: () => void) => () => Promise<void>;
  /** Needed for `OUTBOX_LOW_PRIORITY_TYPES`. */
  readonly lowPriority?: {
    isDropped(row: ClaimedRow, options: RelayOptions): boolean;
    assertTypes(options: RelayOptions, routed: readonly string[]): void;
  };
}

type Publish = (rows: readonly ClaimedRow[]) => Promise<BatchResult>;

/** `takeIn` is for a lead that is held in the transaction of each claim. */
export type Leading = Leader & { takeIn?(transaction: Transaction): Promise<boolean> };

export function partsOf({ parts }: Pick<RelayOptions, 'parts'>): OptionalParts {
  return parts ?? {};
}

/** Settings of the relay. Each comes from an environment variable; only the cut-over has no default. */
export interface RelayOptions {
  /**
   * `OUTBOX_CUT_OVER_AT`, an ISO time: the instant from which the relay delivers. Rows stored before it were delivered by
   * the direct publish, to subscribers that may not have had their inbox yet; they are never published.
   */
  readonly cutOverAt: Date;
  /** `OUTBOX_BATCH_SIZE`: rows taken at once; fewer, if together they exceed 16 MB. */
  readonly batchSize: number;
  /** `OUTBOX_CLEAR_SENT`: a row loses its message when it is marked as sent. With `off` it can be sent again. */
  readonly clearsSent?: boolean;
  /** `OUTBOX_PUBLISH_TIMEOUT_MS`: how long a batch waits for the broker; the rows are held that long. */
  readonly publishTimeoutMs: number;
  /**
   * `OUTBOX_HOLD`: how rows are held while they are published. `lock`: in one transaction, which writes each row once, and
   * frees them at once when the relay dies. `lease`: by `available_at`, in two short transactions; for a broker that takes
   * long to confirm, and for a connection pooler. The rows of a relay that dies wait until the lease is over. MongoDB has
   * leases only.
   */
  readonly hold: 'lock' | 'lease';
  /**
   * `OUTBOX_ORDER`: `none`, or `aggregate`: no message is published before all earlier ones of its aggregate are, whatever
   * number of relays run and whatever fails. It costs one more query for each batch, and the messages of one aggregate go
   * one after the other, each when the broker has confirmed the last.
   */
  readonly order: 'none' | 'aggregate';
  /** `OUTBOX_AFTER_FAILED`: what becomes of the later messages of an aggregate when one is `failed`: they wait for it (`block`), or go on without it (`skip`). */
  readonly afterFailed: 'block' | 'skip';
  /**
   * `OUTBOX_LEADER`: with `on`, one relay works and the others stand by, so that messages go out in the order in which they
   * were stored while none of them fails. One that dies is replaced when the time that a publish may take is over. They agree
   * by a row of the outbox; not for one that is partitioned. With `redis` or `etcd`, they agree on a server.
   */
  readonly leader: string;
  /** `OUTBOX_LEADER_URL`: the address of that server. */
  readonly leaderUrl: string;
  /** `OUTBOX_IDLE_MIN_MS`: the first pause after a poll finds no row. It doubles up to `idleMaxMs`. */
  readonly idleMinMs: number;
  /** `OUTBOX_IDLE_MAX_MS`: the longest pause between two polls of an empty outbox. */
  readonly idleMaxMs: number;
  /**
   * `OUTBOX_LISTEN_URL`: the database on which the relay listens for new rows. On PostgreSQL it must bypass PgBouncer,
   * and the services need `OUTBOX_NOTIFY=on`. On MongoDB the relay follows the outbox's change stream. If it is empty,
   * the relay only polls.
   */
  readonly listenUrl: string;
  /**
   * `OUTBOX_MAX_ATTEMPTS`: a message is marked as failed after this many rejections. With the defaults, that takes
   * about an hour.
   */
  readonly maxAttempts: number;
  /** `OUTBOX_RETRY_DELAY_MS`: pause after a message's first failure; each further one is four times as long, at most a quarter of an hour. */
  readonly retryDelayMs: number;
  /** `OUTBOX_BROKER_WAIT_MS`: the first pause while a broker is down. It doubles up to `brokerWaitMaxMs`. */
  readonly brokerWaitMs: number;
  /** `OUTBOX_BROKER_WAIT_MAX_MS`: the longest pause while a broker is down. */
  readonly brokerWaitMaxMs: number;
  /** `OUTBOX_TIME_LIMIT_MS`: stop cleanly after this time, for a supervisor to start afresh. 0: no limit. */
  readonly timeLimitMs: number;
  /** `OUTBOX_STOP_TIMEOUT_MS`: how long a stop waits for what is in flight. */
  readonly stopTimeoutMs: number;
  /** `OUTBOX_MONITORING_PORT`: the port of `/metrics` and `/healthz`. 0 turns them off. */
  readonly monitoringPort: number;
  /** `OUTBOX_LOW_PRIORITY_TYPES`: message types, separated by commas, of which a relay that is behind publishes only a sample. The rest is lost. */
  readonly lowPriorityTypes?: readonly string[];
  /** `OUTBOX_LOW_PRIORITY_LAG_MS`: such a message is sampled if it has waited longer than this. */
  readonly lowPriorityLagMs?: number;
  /** `OUTBOX_LOW_PRIORITY_RATE`: the share of them that is still published, from 0 to 1. */
  readonly lowPriorityRate?: number;
  /** `OUTBOX_RECOVERY_GRACE_MS`: with `repeat: 'on-request'`, how long an unconfirmed row is left to its service. */
  readonly graceMs?: number | undefined;
  /** The optional parts that the relay's entry passes in. */
  readonly parts?: OptionalParts | undefined;
}
