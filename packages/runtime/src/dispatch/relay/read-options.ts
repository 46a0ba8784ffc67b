import { readCutOver } from '../engine/cut-over.js';
import { partsOf } from './options.js';
import type { OptionalParts, RelayOptions } from './options.js';

export type { RelayOptions };

/** Reads the relay's settings from environment variables. Throws one error that lists every invalid setting. */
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
    clearsSent: word('OUTBOX_CLEAR_SENT', ['on', 'off']) === 'on',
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
    graceMs: parts?.repeat === undefined ? undefined : number('OUTBOX_RECOVERY_GRACE_MS', 30_000, 100),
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
