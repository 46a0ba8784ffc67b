// Messenger's middleware and stamps. They are added afterwards, so that a seed keeps the rest of its program.
import { createRandom } from '../grammar.js';
import type { Block, Program, Statement } from './grammar.js';

/** Draws the bus of a program's messages, a worker as its caller, postponed messages, and inherited factories. */
export function withBuses(program: Program): Program {
  const random = createRandom(program.seed + 3_000_003);
  const chance = (share: number): boolean => random() < share;
  const bus = chance(0.5) ? 'flushingBus' : chance(0.3) ? 'workerBus' : 'bus';
  const isConsumed = program.callers.includes('plain') && chance(0.5);
  const callers = isConsumed ? program.callers.map((each) => (each === 'plain' ? 'worker' : each)) : program.callers;
  const vary = (each: Statement): Statement => {
    if ('body' in each) return { ...each, body: each.body.map(vary) };
    if (each.kind !== 'publish') return each;
    return { ...each, stamp: isConsumed && chance(0.5) ? 'after-current-bus' : each.stamp, isFromFactory: chance(0.3) };
  };
  const body: Block = program.body.map(vary);
  const leavesFlushToBus = bus === 'flushingBus' && body.at(-1)?.kind === 'flush' && chance(0.5);
  return { ...program, bus, callers, body: leavesFlushToBus ? body.slice(0, -1) : body };
}
