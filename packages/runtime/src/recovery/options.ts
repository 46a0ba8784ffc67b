/** What a service passes to `startRecovery`. */
export interface RecoveryOptions {
  /**
   * Who sends every row, which needs an inbox in each subscriber. With `none`, a successful send closes its row. With
   * `inside`, this service sends them. With `process`, a separate relay does.
   */
  readonly relay: 'none' | 'inside' | 'process';
  /** The outbox has rows from before recovery. The relay inside then waits until `OUTBOX_CUT_OVER_AT` is set. */
  readonly needsCutOver?: boolean;
}

export interface Settings {
  /** Whether every pending row is sent. */
  readonly isRelay: boolean;
  /** Whether a successful send closes its row. */
  readonly closes: boolean;
  readonly graceMs: number;
  /** The time between two polls, and between two heartbeats. */
  readonly tickMs: number;
  /** How far a claim or a heartbeat moves `available_at`. Recovery adds the grace period by itself. */
  readonly holdMs: number;
  readonly maxAttempts: number;
  readonly retryDelayMs: number;
  /** An older row is sent only after `ops retry`. */
  readonly maxAgeMs: number;
  readonly retentionMs: number;
  readonly clears: boolean;
}

/** The variables are read on each use, since a service may load its `.env` after this file. */
export function readSettings({ relay, needsCutOver }: RecoveryOptions): Settings {
  const isHeldBack = relay === 'inside' && needsCutOver === true && !process.env['OUTBOX_CUT_OVER_AT'];
  if (isHeldBack) warnOnce('cut-over', "the relay waits for OUTBOX_CUT_OVER_AT. Run 'outboxify ops cut-over'.");
  const isRelay = relay === 'inside' && !isHeldBack;
  const graceMs = readNumber('OUTBOX_RECOVERY_GRACE_MS', 30_000, 100);
  return {
    isRelay,
    closes: relay === 'none',
    graceMs,
    tickMs: Math.min(5_000, graceMs / 6),
    holdMs: isRelay ? graceMs : 0,
    maxAttempts: readNumber('OUTBOX_MAX_ATTEMPTS', 10, 1),
    retryDelayMs: readNumber('OUTBOX_RETRY_DELAY_MS', 1_000, 1),
    maxAgeMs: readNumber('OUTBOX_RECOVERY_MAX_AGE_HOURS', 24, 1) * 3_600_000,
    retentionMs: readNumber('OUTBOX_RETENTION_DAYS', 14, 7, 30) * 86_400_000,
    clears: process.env['OUTBOX_CLEAR_SENT'] === 'on',
  };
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

/** Logs a problem when it begins. */
export function warnOnce(problem: string, text: string): void {
  if (!warned.has(problem)) console.warn(`outbox: ${text}`);
  warned.add(problem);
}

/** Returns true if the problem had been logged. */
export function endProblem(problem: string): boolean {
  return warned.delete(problem);
}
