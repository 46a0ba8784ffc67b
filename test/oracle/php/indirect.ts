// Programs whose publish stands apart from the code that flushes, so that neither shows whether a transaction is open.
import { createRandom } from '../grammar.js';
import type { Block, Caller, Program, Statement } from './grammar.js';

type Pick = <T>(...choices: readonly T[]) => T;

function createPick(seed: number): Pick {
  const random = createRandom(seed + 4_000_003);
  return <T>(...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)] as T;
}

function drawTransaction(pick: Pick, body: Block): Block {
  const form = pick(null, null, 'wrap', 'dbal', 'manual');
  return form === null ? body : [{ kind: 'transaction', id: 't1', form, body }];
}

/** A synchronous handler persists and publishes, and its caller flushes. */
export function drawPublishingHandler(seed: number): Program {
  const pick = createPick(seed);
  const body = drawTransaction(pick, [
    { kind: 'write', id: 's1', path: 'publishing-command' },
    { kind: 'flush', id: 's2' },
  ]);
  const callers = ['plain', pick<Caller>('wrapped', 'middleware', 'worker', 'compensating')] as const;
  return { seed, callers, bus: pick('bus', 'workerBus', 'flushingBus'), body };
}

/** A listener announces each item before its flush. The ids hold the seed, since all listeners see all items. */
export function drawHook(seed: number): Program {
  const pick = createPick(seed);
  const write = (at: number): Statement => ({
    kind: 'write',
    id: `h${seed}x${at}`,
    path: pick('direct', 'repository'),
  });
  const body = drawTransaction(pick, [
    write(1),
    write(2),
    { kind: 'throw', id: 's3', isTaken: pick(true, false, false) },
  ]);
  return { seed, callers: ['plain', 'wrapped', 'middleware'], hook: pick('prePersist', 'preFlush', 'onFlush'), body };
}
