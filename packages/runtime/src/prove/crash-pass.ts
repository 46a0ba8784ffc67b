// The last pass of `outboxify prove` drops the sends after a commit, and checks that the relay could make up for them.
import { readFileSync, statSync } from 'fs';
import { performance } from 'perf_hooks';
import { isDeepStrictEqual } from 'util';
import { allows } from '../message/delivery.js';
import type { CapturedRoute, Delivery } from '../message/delivery.js';
import { readBack } from '../store/read-back.js';
import type { Handle } from '../store/run.js';
import { decryptColumn } from '../store/shared/payload-cipher.js';
import { log } from '../telemetry/logger.js';
import { findTracedRow, getTraceFolder } from './trace.js';
import type { TracedRow } from './trace.js';

/** Runs work on a connection of its own. */
export type RunAlone = (work: (handle: Handle) => Promise<void>) => Promise<void>;

const maxAgeMs = 30_000;

/**
 * Whether the send of a stored row is dropped. No setting does that: it takes a file in the trace folder that `prove` keeps
 * touching while it runs. The file lists the scopes to spare. Tests may fake `Date`, so the time comes from `performance`.
 */
export function dropsSend(row: TracedRow): boolean {
  const site = findTracedRow(row)?.site;
  if (site === undefined) return false;
  try {
    const file = `${getTraceFolder()}/drop-sends.json`;
    const ageMs = performance.timeOrigin + performance.now() - statSync(file).mtimeMs;
    return Math.abs(ageMs) < maxAgeMs && !(JSON.parse(readFileSync(file, 'utf8')) as string[]).includes(site);
  } catch {
    return false;
  }
}

/** Reads committed rows back, and records in the trace whether the relay would send their messages. Never rejects. */
export async function checkRows(
  rows: readonly TracedRow[],
  routes: readonly CapturedRoute[],
  runAlone: RunAlone | undefined,
): Promise<void> {
  for (const row of rows) {
    let verdict = 'unreadable';
    await runAlone?.(async (handle) => void (verdict = await judge(handle, row, routes))).catch((error: unknown) =>
      log.error('a stored row could not be read back.', error),
    );
    findTracedRow(row)?.update({ row: verdict });
  }
}

async function judge(handle: Handle, row: TracedRow, routes: readonly CapturedRoute[]): Promise<string> {
  const [type, status, payload, delivery] = await readBack(handle, row.id);
  if (payload === undefined || delivery === undefined) return 'missing';
  // A running relay was quicker, and may have cleared the payload.
  if (status === 'sent') return 'deliverable';
  const isSame = (found: unknown, given = 'null'): boolean => isDeepStrictEqual(found, JSON.parse(given));
  const stored = JSON.parse(decryptColumn(delivery)) as Delivery;
  Reflect.deleteProperty(Object(stored) as object, 'commitNote');
  if (!isSame(JSON.parse(decryptColumn(payload)), row.payload) || !isSame(stored, row.delivery)) return 'changed';
  const { destination } = stored;
  const isAllowed = routes.some((route) => route.type === type && allows(route, destination));
  return isAllowed && status === 'pending' ? 'deliverable' : 'refused';
}
