import { setTimeout as pause } from 'node:timers/promises';
import type { Reason } from '../core/outcome.js';
import { cutOver } from './cut-over.js';
import type { Deliverer, FollowedLog } from './followed-log.js';
import { queryOne, toIso, type OperatedTable } from './table.js';

export interface ChangeOver {
  readonly to: Deliverer;
  readonly log: FollowedLog;
  /** How long to wait for the one that delivers today to catch up, in milliseconds. */
  readonly patience: number;
}

export interface ChangeOverResult {
  /** Why it may not be yet; empty when it may. */
  readonly reasons: readonly Reason[];
  /** ISO time. What was stored before it is delivered by the one, and what comes later by the other, or by both. */
  readonly instant: string;
}

/**
 * Whether the other one may take over without losing an event. Both run meanwhile: each row from before the instant has to
 * be delivered by the one that goes, or was on its way at the instant and is seen by the one that comes.
 */
export async function changeOver(table: OperatedTable, { to, log, patience }: ChangeOver): Promise<ChangeOverResult> {
  const standing = await log.obstacles(to);
  // In this order: what is stored at the instant is in the log already, and what has ended by then is before its end.
  const instant = await instantOf(table, to === 'cdc' ? table.words.now : log.oldest);
  if (standing.length > 0) return { reasons: standing, instant };
  const unread = await log.untilNow();
  const endsAt = Date.now() + patience;
  for (;;) {
    const reasons = [...behindReasons(await unread()), ...(to === 'cdc' ? await rowReasons(table, instant) : [])];
    if (reasons.length === 0 || Date.now() >= endsAt) return { reasons, instant };
    await pause(1000);
  }
}

/** Returns why a connector is not delivering: it is stopped, or has not read the log up to now within `patience` milliseconds. */
export async function watchConnector(log: FollowedLog, patience: number): Promise<readonly Reason[]> {
  const standing = await log.obstacles('cdc');
  if (standing.length > 0) return standing;
  const unread = await log.untilNow();
  const endsAt = Date.now() + patience;
  for (;;) {
    const reasons = behindReasons(await unread());
    if (reasons.length === 0 || Date.now() >= endsAt) return reasons;
    await pause(1000);
  }
}

/**
 * Marks what the connector has delivered: nobody else did, and the relay leaves it alone. Answers how many rows. A row that
 * the legacy publish has missed may be older than the connector, so the relay delivers it.
 */
export async function markDelivered(table: OperatedTable, instant: string): Promise<number> {
  return (await cutOver(table, { instant, unnoted: 'close' }, { batch: 1000 })).marked;
}

/** For the relay it is the beginning of the oldest transaction that is open: the rows of that one may appear later, with an earlier time than now. */
async function instantOf(table: OperatedTable, time: string): Promise<string> {
  const { instant } = await queryOne<{ readonly instant: number | string }>(
    table,
    `SELECT ${table.words.milliseconds(time)} AS instant`,
  );
  return toIso(instant);
}

function behindReasons(unread: string | null): readonly Reason[] {
  return unread === null
    ? []
    : [
        {
          code: 'connector-behind',
          message: `The connector has not confirmed what was stored until now: ${unread}. Where that does not get less, its task may have failed: '<kafka connect>/connectors/<name>/status' says why.`,
        },
      ];
}

async function rowReasons(table: OperatedTable, instant: string): Promise<readonly Reason[]> {
  const count = async (where: string, ...bindings: readonly number[]): Promise<number> =>
    Number(
      (
        await queryOne<{ readonly count: string }>(
          table,
          `SELECT count(*) AS count FROM ${table.name} WHERE ${where}`,
          bindings,
        )
      ).count,
    );
  const pending = await count(`status = 'pending' AND occurred_at <= ${table.words.moment}`, Date.parse(instant));
  const failed = await count("status = 'failed'");
  return [
    ...(pending === 0
      ? []
      : [
          {
            code: 'rows-pending',
            message: `${pending} rows from before ${instant} wait for the relay, and the connector may not have seen them: let the relay publish them. Where the connector ran before they were stored, '--force <why>' passes this.`,
          },
        ]),
    ...(failed === 0
      ? []
      : [
          {
            code: 'rows-failed',
            message: `${failed} rows are failed, and only the relay can publish them: 'outboxify ops retry --all --write', or delete them.`,
          },
        ]),
  ];
}
