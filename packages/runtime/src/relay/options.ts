import { readCutOver } from '../dispatch/cut-over.js';
import { partsOf } from './optional-parts.js';
import type { OptionalParts } from './optional-parts.js';

/** Settings of the relay. Each comes from an environment variable; only the cut-over has no default. */
export interface RelayOptions {
  /**
   * `OUTBOX_CUT_OVER_AT`, an ISO time: the instant from which the relay delivers. Rows stored before it were delivered by
   * the legacy publish, to subscribers that may not have had their inbox yet; they are never published.
   */
  readonly cutOverAt: Date;
  /** `OUTBOX_BATCH_SIZE`: rows taken at once; fewer, if together they exceed 16 MB. */
  readonly batchSize: number;
  /** `OUTBOX_CLEAR_SENT`: with `on`, a row loses its payload and its delivery when it is marked as sent. */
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
  /** `OUTBOX_IDLE_MIN_MS` and `OUTBOX_IDLE_MAX_MS`: pause between two looks at an empty outbox, doubled from one to the other. */
  readonly idleMinMs: number;
  readonly idleMaxMs: number;
  /**
   * `OUTBOX_LISTEN_URL`: where the relay's own process listens on PostgreSQL for services with `OUTBOX_NOTIFY=on`, and looks
   * at once when they store something. It must lead to the database itself, not through PgBouncer. On MongoDB it follows the
   * change stream of the outbox, whatever the services have set. Empty: it just looks.
   */
  readonly listenUrl: string;
  /** `OUTBOX_MAX_ATTEMPTS`: after so many failures of its own a message is `failed`: with the defaults, after an hour. */
  readonly maxAttempts: number;
  /** `OUTBOX_RETRY_DELAY_MS`: pause after a message's first failure; each further one is four times as long, at most a quarter of an hour. */
  readonly retryDelayMs: number;
  /** `OUTBOX_BROKER_WAIT_MS` and `OUTBOX_BROKER_WAIT_MAX_MS`: pause while a broker is down, doubled from one to the other. */
  readonly brokerWaitMs: number;
  readonly brokerWaitMaxMs: number;
  /** `OUTBOX_TIME_LIMIT_MS`: stop cleanly after this time, for a supervisor to start afresh. 0: no limit. */
  readonly timeLimitMs: number;
  /** `OUTBOX_STOP_TIMEOUT_MS`: how long a stop waits for what is in flight. */
  readonly stopTimeoutMs: number;
  /** `OUTBOX_MONITORING_PORT`: where the own process answers `/metrics` and `/healthz`. 0: nowhere. */
  readonly monitoringPort: number;
  /** `OUTBOX_LOW_PRIORITY_TYPES`: message types, separated by commas, of which a relay that is behind publishes only a sample. The rest is lost. */
  readonly lowPriorityTypes?: readonly string[];
  /** `OUTBOX_LOW_PRIORITY_LAG_MS`: such a message is sampled if it has waited longer than this. */
  readonly lowPriorityLagMs?: number;
  /** `OUTBOX_LOW_PRIORITY_RATE`: the share of them that is still published, from 0 to 1. */
  readonly lowPriorityRate?: number;
  /** The optional parts that the relay's entry passes in. */
  readonly parts?: OptionalParts | undefined;
}

/** Reads the settings; throws with every fault there is. */
export function readRelayOptions(
  env: Readonly<Record<string, string | undefined>> = process.env,
  parts?: OptionalParts,
): RelayOptions {
  const faults: string[] = [];
  const number = (name: string, fallback: number, least = 1): number => {
    const text = env[name];
    if (text === undefined || text === '') return fallback;
    const value = Number(text);
    if (!Number.isInteger(value) || value < least)
      faults.push(`${name} is '${text}'; a whole number of at least ${least} is expected.`);
    return value;
  };
  const word = <Word extends string>(name: string, words: readonly [Word, ...Word[]], fallback?: Word): Word => {
    const text = env[name] || fallback || words[0];
    const known = words.find((one) => one === text);
    if (known === undefined) faults.push(`${name} is '${text}'; '${words.join("' or '")}' is expected.`);
    return known ?? words[0];
  };
  const listenUrl = env['OUTBOX_LISTEN_URL'] ?? '';
  const leader = word('OUTBOX_LEADER', ['off', ...new Set(['on', 'redis', 'etcd', ...leaderNames({ parts })])]);
  const leaderUrl = env['OUTBOX_LEADER_URL'] ?? '';
  if (leaderUrl === '' && leader !== 'off' && leader !== 'on')
    faults.push(`OUTBOX_LEADER_URL is not set; OUTBOX_LEADER=${leader} needs the address of the server.`);
  const noCutOver = parts?.needsCutOver === false ? '2000-01-01T00:00:00Z' : undefined;
  const options: RelayOptions = {
    cutOverAt: readCutOver(env['OUTBOX_CUT_OVER_AT'] || noCutOver, faults),
    batchSize: number('OUTBOX_BATCH_SIZE', 500),
    clearsSent: word('OUTBOX_CLEAR_SENT', ['off', 'on']) === 'on',
    publishTimeoutMs: number('OUTBOX_PUBLISH_TIMEOUT_MS', 5_000),
    hold: word('OUTBOX_HOLD', ['lock', 'lease']),
    order: word('OUTBOX_ORDER', ['none', 'aggregate'], parts?.defaultOrder),
    afterFailed: word('OUTBOX_AFTER_FAILED', ['block', 'skip']),
    leader,
    leaderUrl,
    idleMinMs: number('OUTBOX_IDLE_MIN_MS', 2),
    idleMaxMs: number('OUTBOX_IDLE_MAX_MS', listenUrl === '' ? 1_000 : 5_000),
    listenUrl,
    maxAttempts: number('OUTBOX_MAX_ATTEMPTS', 10),
    retryDelayMs: number('OUTBOX_RETRY_DELAY_MS', 1_000),
    brokerWaitMs: number('OUTBOX_BROKER_WAIT_MS', 1_000),
    brokerWaitMaxMs: number('OUTBOX_BROKER_WAIT_MAX_MS', 30_000),
    timeLimitMs: number('OUTBOX_TIME_LIMIT_MS', 0, 0),
    stopTimeoutMs: number('OUTBOX_STOP_TIMEOUT_MS', 10_000),
    monitoringPort: number('OUTBOX_MONITORING_PORT', 9_464, 0),
    lowPriorityTypes: (env['OUTBOX_LOW_PRIORITY_TYPES'] ?? '')
      .split(',')
      .map((type) => type.trim())
      .filter((type) => type !== ''),
    lowPriorityLagMs: number('OUTBOX_LOW_PRIORITY_LAG_MS', 60_000),
    lowPriorityRate: readRate(env['OUTBOX_LOW_PRIORITY_RATE'] || '0.1', faults),
    parts,
  };
  faults.push(...findMissingParts(options));
  if (faults.length > 0) throw new Error(`The outbox relay does not start. ${faults.join(' ')}`);
  return options;
}

function leaderNames(options: Pick<RelayOptions, 'parts'>): string[] {
  return (partsOf(options).leaders ?? []).map(([name]) => name);
}

function findMissingParts(options: RelayOptions): string[] {
  const { ordering, listen, lowPriority } = partsOf(options);
  const { order, leader, listenUrl, lowPriorityTypes = [] } = options;
  const leaderFlag = leader === 'on' ? '--with leader' : `--leader ${leader}`;
  const needs: [isMissing: boolean, setting: string, flag: string][] = [
    [order !== 'none' && !ordering, 'OUTBOX_ORDER', '--with ordering'],
    [leader !== 'off' && !leaderNames(options).includes(leader), 'OUTBOX_LEADER', leaderFlag],
    [listenUrl !== '' && !listen, 'OUTBOX_LISTEN_URL', '--with wake-up'],
    [lowPriorityTypes.length > 0 && !lowPriority, 'OUTBOX_LOW_PRIORITY_TYPES', '--with low-priority'],
  ];
  return needs
    .filter(([isMissing]) => isMissing)
    .map(([, name, flag]) => `${name} asks for a missing part: 'outboxify relay ${flag} --write' adds what it needs.`);
}

function readRate(text: string, faults: string[]): number {
  if (!/^\d*\.?\d+$/.test(text) || Number(text) > 1)
    faults.push(`OUTBOX_LOW_PRIORITY_RATE is '${text}'; the share to publish is expected, from 0 to 1.`);
  return Number(text);
}
