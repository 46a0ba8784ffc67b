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

/** A message precedes the flush of its item, among other writes, calls and messages that leave its place unclear. */
export function drawEarlyDispatch(seed: number): Program {
  const pick = createPick(seed);
  // The number in an id decides the class of a message.
  const publish = (id: string): Statement => ({
    kind: 'publish',
    id,
    path: pick('direct', 'direct', 'helper', 'listener', 'port'),
    stamp: pick('none', 'none', 'delay'),
    style: pick('inline', 'changed-after'),
  });
  const write: Statement = { kind: 'write', id: 's1', path: pick('direct', 'repository', 'dbal') };
  const early: Block = [
    { kind: 'write', id: 's4', path: 'pending' },
    publish('s5'),
    ...pick<Block>([], [], [{ kind: 'external', id: 's7' }], [{ kind: 'throw', id: 's7', isTaken: pick(true, false) }]),
  ];
  const flush: Statement = { kind: 'flush', id: 's8' };
  // No commit can go between this flush and the call after it, so the scope holds no write.
  const unheld: Statement = { kind: 'call', id: 's9', body: [flush, { kind: 'external', id: 's13' }] };
  const body: Block = [
    ...pick<Block>([write], [write, publish(pick('s2', 's3', 's3'))], [write, { kind: 'external', id: 's2' }]),
    ...pick<Block>([...early, flush], [...early, unheld], [{ kind: 'loop', id: 's10', body: [...early, flush] }]),
    ...pick<Block>([], [publish(pick('s11', 's12', 's12'))]),
  ];
  const callers = pick<readonly Caller[]>(['plain'], ['compensating'], ['worker'], ['plain', 'wrapped']);
  return { seed, callers, bus: pick('bus', 'bus', 'flushingBus'), mayWait: pick(true, true, false), body };
}

/** The handler flushes an aggregate and dispatches its released events in a loop, which the explicit form takes. */
export function drawReleasedEvents(seed: number): Program {
  const pick = createPick(seed);
  const aggregate: Block = [{ kind: 'aggregate', id: 's2', path: 'direct', flushesItself: true }];
  const other = (id: string): Block =>
    pick<Block>(
      [],
      [],
      [{ kind: 'variable', id, use: 'append' }],
      [{ kind: 'external', id }],
      [{ kind: 'throw', id, isTaken: pick(true, false) }],
    );
  const nested = pick<Block>(
    aggregate,
    aggregate,
    [{ kind: 'if', id: 's3', isTaken: true, body: aggregate }],
    [{ kind: 'loop', id: 's3', body: aggregate }],
    [{ kind: 'try', id: 's3', ending: pick('rethrow', 'finally', 'compensate'), body: aggregate }],
  );
  return {
    seed,
    callers: [pick<Caller>('plain', 'plain', 'worker')],
    body: [...other('s1'), ...nested, ...other('s4')],
  };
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
