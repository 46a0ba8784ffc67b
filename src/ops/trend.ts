// How fast rows are sent, and how fast the outbox grows. Every query reads one end of the index by status.
import { rowStatuses } from './commit-notes.js';
import { countLimit, cutOverMark, droppedMark, searchLimit } from './figures.js';
import { databaseNow, queryOne, type OperatedTable } from './table.js';

export interface Trend {
  readonly lag: {
    /** From storing a row to marking it as sent; null without such a row. */
    readonly medianSeconds: number | null;
    /** How many of the newest sent rows were measured. */
    readonly rows: number;
  };
  readonly growth: {
    readonly rowsInLastDay: number;
    /** Whether there were too many to count, so that the rate of the newest stands for the day. */
    readonly isEstimated: boolean;
    /** While the purge runs, this stays near the retention. Null without a sent row. */
    readonly oldestSentSeconds: number | null;
  };
}

/** What a database has answered, in milliseconds. */
export interface TrendSample {
  readonly now: number;
  readonly lags: readonly number[];
  /** For each status, the rows of the last day up to `searchLimit`, and the time of the oldest of them. */
  readonly recent: readonly { readonly count: number; readonly since: number }[];
  readonly oldestSent: number | null;
}

export const dayMs = 86_400_000;

type Numbers<Key extends string> = Readonly<Record<Key, number | string | null>>;

export async function readTrend(table: OperatedTable): Promise<Trend> {
  const { connection, name, words } = table;
  const now = await databaseNow(table);
  // The cut-over and back-pressure mark a row without sending it.
  const lags = await connection.query<Numbers<'ms'>>(
    `SELECT ${words.milliseconds('sent_at')} - ${words.milliseconds('occurred_at')} AS ms
    FROM (SELECT occurred_at, sent_at, last_error FROM ${name} WHERE status = 'sent' ORDER BY occurred_at DESC LIMIT ${countLimit}) AS part
    WHERE sent_at IS NOT NULL AND (last_error IS NULL OR (last_error NOT LIKE '${cutOverMark}%' AND last_error <> '${droppedMark}'))`,
  );
  const recent: TrendSample['recent'][number][] = [];
  for (const status of rowStatuses) {
    const { counted, since } = await queryOne<Numbers<'counted' | 'since'>>(
      table,
      `SELECT COUNT(*) AS counted, ${words.milliseconds('MIN(occurred_at)')} AS since
      FROM (SELECT occurred_at FROM ${name} WHERE status = '${status}' AND occurred_at >= ${words.moment} ORDER BY occurred_at DESC LIMIT ${searchLimit}) AS part`,
      [now - dayMs],
    );
    recent.push({ count: Number(counted), since: Number(since) });
  }
  // The row by which relays agree on a leader is older than any message, and has no `sent_at`.
  const [oldest] = await connection.query<Numbers<'at'>>(
    `SELECT ${words.milliseconds('occurred_at')} AS at FROM ${name} WHERE status = 'sent' AND sent_at IS NOT NULL ORDER BY occurred_at LIMIT 1`,
  );
  const oldestSent = oldest === undefined ? null : Number(oldest.at);
  return toTrend({ now, lags: lags.map(({ ms }) => Number(ms)), recent, oldestSent });
}

export function toTrend({ now, lags, recent, oldestSent }: TrendSample): Trend {
  const sorted = lags.toSorted((one, other) => one - other);
  const median = sorted[Math.floor(sorted.length / 2)];
  const perDay = recent.map(({ count, since }) =>
    count < searchLimit ? count : Math.round((count * dayMs) / Math.max(1000, now - since)),
  );
  return {
    lag: { medianSeconds: median === undefined ? null : Math.max(0, median) / 1000, rows: sorted.length },
    growth: {
      rowsInLastDay: perDay.reduce((sum, count) => sum + count, 0),
      isEstimated: recent.some(({ count }) => count >= searchLimit),
      oldestSentSeconds: oldestSent === null ? null : Math.max(0, now - oldestSent) / 1000,
    },
  };
}
