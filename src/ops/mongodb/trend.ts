import type { Collection } from '../../check/schema/mongodb/connection.js';
import { rowStatuses } from '../commit-notes.js';
import { countLimit, cutOverMark, droppedMark, searchLimit } from '../figures.js';
import { dayMs, toTrend, type Trend, type TrendSample } from '../trend.js';
import { read } from './queries.js';

const hasSentAt = { sent_at: { $ne: null } };

export async function readTrend(outbox: Collection, now: number): Promise<Trend> {
  const lags = await read<{ readonly ms: number }>(outbox, [
    { $match: { status: 'sent' } },
    { $sort: { occurred_at: -1 } },
    { $limit: countLimit },
    { $match: { ...hasSentAt, last_error: { $nin: [new RegExp(`^${cutOverMark}`), droppedMark] } } },
    { $project: { _id: 0, ms: { $subtract: ['$sent_at', '$occurred_at'] } } },
  ]);
  const recent: TrendSample['recent'][number][] = [];
  for (const status of rowStatuses) {
    const groups = await read<{ readonly count: number; readonly since: Date }>(outbox, [
      { $match: { status, occurred_at: { $gte: new Date(now - dayMs) } } },
      { $sort: { occurred_at: -1 } },
      { $limit: searchLimit },
      { $group: { _id: null, count: { $sum: 1 }, since: { $min: '$occurred_at' } } },
    ]);
    recent.push(...groups.map(({ count, since }) => ({ count, since: since.getTime() })));
  }
  const [oldest] = await read<{ readonly occurred_at: Date }>(outbox, [
    { $match: { status: 'sent', ...hasSentAt } },
    { $sort: { occurred_at: 1 } },
    { $limit: 1 },
    { $project: { occurred_at: 1 } },
  ]);
  const oldestSent = oldest?.occurred_at.getTime() ?? null;
  return toTrend({ now, lags: lags.map(({ ms }) => Number(ms)), recent, oldestSent });
}
