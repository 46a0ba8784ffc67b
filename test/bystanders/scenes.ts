import { createHash } from 'node:crypto';
import type { Ending } from './proxy.js';

export const HANDLERS = ['place', 'announce', 'placeAudited', 'placeInTurn', 'consume'] as const;
const ENDINGS: readonly Ending[] = ['commit', 'error', 'cut', 'lost-answer', 'restart'];
const EDITS = ['broadcast', 'stream', 'evict', 'awaitCache', 'partner', 'awaitPartner', 'send', 'read'];

export interface Order {
  readonly handler: (typeof HANDLERS)[number];
  /** What the later edit does between the write and the publish. */
  readonly edits: readonly string[];
  readonly isHttp2: boolean;
}

/** One order whose commit meets a fault, and what goes on meanwhile. */
export interface Scene {
  readonly victim: Order;
  /** How many milliseconds its commit is delayed. One that hangs does so until the bystanders are served. */
  readonly delay: number | 'hangs';
  readonly ending: Ending;
  /** Whether its client hangs up during the commit. */
  readonly hangsUp: boolean;
  /** Orders that meet no fault. */
  readonly others: readonly Order[];
  /** How many requests read the written table. The pool has nine connections. */
  readonly readers: number;
  /** When each bystander begins, in milliseconds after the commit. */
  readonly starts: readonly number[];
}

/** A seed has one scene for each handler. Five seeds in a row give each handler each ending. */
export function drawScenes(seed: number): readonly Scene[] {
  let count = 0;
  const below = (limit: number): number =>
    createHash('sha256').update(`${seed} ${count++}`).digest().readUInt32BE() % limit;
  const pick = <T>(list: readonly T[]): T => list[below(list.length)] as T;
  const drawOrder = (handler = pick(HANDLERS)): Order => ({
    handler,
    edits: Array.from({ length: pick([0, 0, 1, 2, 4]) }, () => pick(EDITS)),
    isHttp2: below(2) === 0,
  });
  return HANDLERS.map((handler, at) => {
    const ending = ENDINGS[(seed + at) % ENDINGS.length] as Ending;
    // Whether a restart hits a running query is chance, so none runs then.
    const isRestart = ending === 'restart';
    return {
      victim: drawOrder(handler),
      delay: isRestart ? 'hangs' : pick(['hangs', 'hangs', 0, 30, 150] as const),
      ending,
      hangsUp: below(4) === 0,
      others: Array.from({ length: isRestart ? 0 : below(4) }, () => drawOrder()),
      readers: isRestart ? 0 : pick([0, 2, 14]),
      starts: Array.from({ length: 16 }, () => pick([0, 0, 5, 40])),
    };
  });
}
