// Keeps the order of each key where the client would not.
import { systemClock } from '../../common/clock.js';
import type { Clock } from '../../common/clock.js';
import type { ClaimedRow } from '../../store/shared/claimed-row.js';
import type { BatchResult } from './batch.js';

type KeyedRow = ClaimedRow & { readonly aggregate: string };

/** The first row of each aggregate. */
export function headsOf<Row extends KeyedRow>(rows: readonly Row[]): readonly Row[] {
  const seen = new Set<string>();
  return rows.filter(({ aggregate }) => !seen.has(aggregate) && seen.add(aggregate));
}

/** Publishes the first message of each aggregate together, then the second of those whose first one was sent, and so on. */
export async function publishInOrder<Row extends KeyedRow>(
  rows: readonly Row[],
  publish: (heads: readonly Row[]) => Promise<BatchResult>,
  limitMs: number,
  clock: Clock = systemClock,
): Promise<BatchResult> {
  const endsAt = clock.now() + limitMs;
  const results: BatchResult[] = [];
  let waiting = rows;
  do {
    const heads = headsOf(waiting);
    const result = await publish(heads);
    results.push(result);
    const sent = new Set(result.sent);
    const goOn = new Set(heads.filter((head) => sent.has(head)).map(({ aggregate }) => aggregate));
    waiting = waiting.filter((row) => goOn.has(row.aggregate) && !sent.has(row));
  } while (waiting.length > 0 && results[results.length - 1]?.down.length === 0 && clock.now() < endsAt);
  const down = results.flatMap((result) => result.down);
  return {
    sent: results.flatMap((result) => result.sent),
    faulty: results.flatMap((result) => result.faulty),
    full: results.flatMap((result) => result.full ?? []),
    unknown: results.flatMap((result) => result.unknown),
    answered: Array.from(new Set(results.flatMap((result) => result.answered))).filter(
      (broker) => !down.some((one) => one.broker === broker),
    ),
    down,
    heldBack: waiting.length,
  };
}
