// Recovery's options, and the settings that it derives from them and from environment variables.

import type { Selection } from '../../store/shared/recovery-store.js';
import { log } from '../../telemetry/logger.js';
import { readCutOver } from '../engine/cut-over.js';
import type { RetryPolicy } from '../engine/retry.js';

/** What a service passes to `startRecovery`. */
export interface RecoveryOptions {
  /**
   * Where the relay runs, which sends the events of handlers at outbox-only: nowhere, `inside` this service, or as a
   * separate `process`.
   */
  readonly relay: 'none' | 'inside' | 'process';
  /**
   * The events that the relay sends a second time after their direct publish: message types, or `type#job` for one job
   * name. Their subscribers need an inbox. Without this option, a relay repeats every event. Stored calls are left out.
   */
  readonly repeat?: readonly string[];
  /**
   * Set it if the outbox has rows from before recovery was added. With `relay: 'inside'`, the relay then waits until
   * `OUTBOX_CUT_OVER_AT` is set.
   */
  readonly needsCutOver?: boolean;
  /**
   * Makes recovery delete the inbox's records after this many days. If `INBOX_MESSAGE_DAYS` and `INBOX_RETRY_DAYS` are
   * set, their sum applies instead. Without this option, recovery leaves the inbox alone.
   */
  readonly inboxDays?: number;
}

export interface Settings extends RetryPolicy {
  /** Whether every pending row is sent at once, whatever has become of its direct publish. */
  readonly isRelay: boolean;
  /** Whether a successful send marks its row as sent. */
  readonly closes: boolean;
  readonly selection: Selection;
  /** How long a claim lasts if nothing renews it, and how long a row may stay unconfirmed. */
  readonly graceMs: number;
  /** The time between two polls. */
  readonly tickMs: number;
  /** The time between two heartbeats. */
  readonly beatMs: number;
  /** How far a claim or a heartbeat moves `available_at`. Recovery adds the grace period by itself. */
  readonly holdMs: number;
  /** A claim that is younger than this holds back all later rows of its backlog. */
  readonly freshClaimMs: number;
  /** One that is younger than this still holds back the rows of its key. */
  readonly staleClaimMs: number;
  /** An older row is sent only after `ops retry`, unless the error of its send was kept from the code. */
  readonly maxAgeMs: number;
  readonly retentionMs: number;
  /** Whether a row's payload is emptied when it is marked as sent. */
  readonly clears: boolean;
}

/** The variables are read on each use, since a service may load its `.env` after this file. */
export function readSettings(options: RecoveryOptions): Settings {
  const cutOverAt = options.relay === 'inside' ? findCutOver(options) : null;
  const isAll = cutOverAt !== null;
  const closes = marksSent(options);
  const isRelay = isAll && !closes;
  const graceMs = readNumber('OUTBOX_RECOVERY_GRACE_MS', 30_000, 100);
  return {
    isRelay,
    closes,
    selection: { isAll, skipsSent: closes, cutOverAt: cutOverAt ?? noCutOver, dueAfterMs: isRelay ? 0 : graceMs },
    graceMs,
    tickMs: Math.min(5_000, graceMs / 6),
    beatMs: Math.min(2_000, graceMs / 8),
    holdMs: isRelay ? graceMs : 0,
    freshClaimMs: Math.min(4_000, graceMs / 2),
    staleClaimMs: Math.min(8_000, graceMs * 0.75),
    maxAttempts: readNumber('OUTBOX_MAX_ATTEMPTS', 10, 1),
    retryDelayMs: readNumber('OUTBOX_RETRY_DELAY_MS', 1_000, 1),
    maxAgeMs: readNumber('OUTBOX_RECOVERY_MAX_AGE_HOURS', 24, 1) * 3_600_000,
    retentionMs: readNumber('OUTBOX_RETENTION_DAYS', 14, 7, 30) * 86_400_000,
    clears: process.env['OUTBOX_CLEAR_SENT'] !== 'off',
  };
}

/** Whether a successful direct publish marks its row as sent, unless it is to be repeated. */
export function marksSent({ relay, repeat }: RecoveryOptions): boolean {
  return relay === 'none' || repeat !== undefined;
}

const noCutOver = new Date('2000-01-01T00:00:00Z');

/** Returns the instant from which the relay inside sends every row, or null while it has to wait for one. */
function findCutOver({ needsCutOver }: RecoveryOptions): Date | null {
  const text = process.env['OUTBOX_CUT_OVER_AT'];
  if (!text) {
    if (needsCutOver !== true) return noCutOver;
    warnOnce('cut-over', "the relay waits for OUTBOX_CUT_OVER_AT. Run 'outboxify ops cut-over'.");
    return null;
  }
  const faults: string[] = [];
  const instant = readCutOver(text, faults);
  if (faults.length === 0) return instant;
  warnOnce('cut-over', `the relay waits, and only recovery runs. ${faults.join(' ')}`);
  return null;
}

export function isSwitchedOff(): boolean {
  const value = process.env['OUTBOX_RECOVERY'] || 'on';
  if (value !== 'on' && value !== 'off')
    warnOnce('OUTBOX_RECOVERY', `OUTBOX_RECOVERY is '${value}', so recovery stays on. Set it to 'on' or 'off'.`);
  return value === 'off';
}

/** A wrong setting must not end the service. */
function readNumber(name: string, fallback: number, least: number, most = 2 ** 31): number {
  const text = process.env[name] || String(fallback);
  if (Number(text) >= least && Number(text) <= most) return Number(text);
  const range = most < 2 ** 31 ? `from ${least} to ${most}` : `of at least ${least}`;
  warnOnce(name, `${name} is '${text}', so recovery uses ${fallback}. Set it to a number ${range}.`);
  return fallback;
}

const warned = new Set<string>();

/** Logs a problem once for the process. */
export function warnOnce(problem: string, text: string): void {
  if (!warned.has(problem)) log.warn(text);
  warned.add(problem);
}
