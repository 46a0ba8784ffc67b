/** What can tell a held write from one that has committed: triggers, timeouts, synchronous errors, unresolved calls and races. */
import { all, createRandom, type Block, type Program, type Statement, type WriteShape } from './grammar.js';
import { triggerNames, type TriggerName } from './triggers.js';

const unresolvedShapes: readonly WriteShape[] = [
  'unresolved-module',
  'unresolved-local',
  'unresolved-argument',
  'unresolved-helper',
];

/**
 * Gives a handler some triggers and broken connections. Half of the seeds also get one of the other hazards: in a handler
 * of its own, or in place of a statement of the given one.
 */
export function withHazards(program: Program, allowed: readonly TriggerName[] = triggerNames): Program {
  const random = createRandom(program.seed + 0.125);
  const pick = <T>(...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)] as T;
  let count = 400;
  const id = (): string => `s${(count += 1)}`;
  const write = (): Statement => ({ kind: 'write', id: id(), path: pick('direct', 'helper', 'port') });
  const shaped = (...shapes: readonly WriteShape[]): Statement => ({
    kind: 'write',
    id: id(),
    path: 'direct',
    shape: pick(...shapes),
  });
  const call = (): Statement =>
    pick<Statement>(
      { kind: pick('external', 'payment'), id: id() },
      { kind: 'default', id: id(), shape: 'notice', isTaken: true },
    );
  const publish = () =>
    ({ kind: 'publish', id: id(), path: pick('direct', 'forwarding'), isAwaited: true, isMutated: false }) as const;
  const maybe = (each: Statement): Block => pick<Block>([], [each]);
  const maybeCaught = (...body: Block): Block => pick<Block>(body, [{ kind: 'try', ending: 'swallow', body }]);
  const timedWrite = (): Block => maybeCaught(shaped('timed', 'cancelled'));
  const timedRead = (): Block => maybeCaught({ kind: 'timed-read', id: id(), cancels: random() < 0.5 });
  const unresolved = (): Statement => shaped(...unresolvedShapes);
  const loop = (...body: Block): Statement => ({ kind: 'loop', body });
  const racer = (isAwaited: boolean): Statement => ({
    ...publish(),
    shape: pick('at-once', 'after-read', 'after-read-chain'),
    isAwaited,
  });
  // After a synchronous client has thrown, the runtime drops the later messages of a `Promise.all` too. That is a stated limit.
  const together = (...body: Block): Block => (program.bus === 'amqp' ? body : [{ kind: 'together', body }]);
  const maybeWrite = (): Statement => ({ kind: 'if', isTaken: random() < 0.5, body: [write()] });

  const ownBodies: readonly (() => Block)[] = [
    () => [...maybe(write()), ...timedWrite(), ...maybe(write()), publish()],
    () => [write(), ...timedRead(), ...maybe(write()), publish()],
    () => [write(), ...maybe({ kind: 'read' }), ...maybeCaught({ ...publish(), shape: 'guarded' }), ...maybe(call())],
    () => [...pick<Block>([], [write()], [write(), call()]), unresolved(), call(), ...maybe(write()), publish()],
    () => [write(), racer(false), ...pick<Block>([], [], [call()], [write()]), racer(random() < 0.3), ...maybe(call())],
    () => [...maybe(write()), write(), ...together(racer(true), racer(true), ...maybe(racer(true)))],
    () => [write(), ...maybe(publish()), ...maybe(write()), maybeWrite(), ...maybe(maybeWrite()), publish()],
    // The tracer cannot follow these.
    () => [...maybe(write()), shaped('unknown-callback', 'unknown-call', 'applied'), ...maybe(publish()), publish()],
    () => [write(), ...maybeCaught({ ...publish(), shape: 'unknown-callback' }), ...maybe(call())],
    // The call follows the unresolved write of the round before.
    () =>
      pick<Block>(
        [loop(call(), unresolved()), write(), publish()],
        [loop(call(), write(), publish(), unresolved()), ...maybe(publish())],
        [write(), publish(), loop(call(), unresolved()), ...maybe(write()), publish()],
        [write(), call(), loop(call(), unresolved()), ...maybe(write()), publish()],
      ),
  ];
  const replaceOne = (kind: Statement['kind'], replace: (each: Statement) => Block): Block => {
    const chosen = pick(...listOutsideTransactions(program.body).filter((each) => each.kind === kind));
    return replaceIn(program.body, chosen, replace);
  };
  const mixedBodies: readonly (() => Block)[] = [
    () => replaceOne('write', (each) => [{ ...each, shape: pick('timed', 'cancelled') } as Statement]),
    () => replaceOne('write', (each) => [each, ...timedRead()]),
    () => replaceOne('publish', (each) => [{ ...each, shape: 'guarded', isAwaited: true } as Statement]),
    () => replaceOne('write', (each) => [each, unresolved(), call()]),
  ];

  const triggers = triggerNames.filter((name) => random() < 0.6 && allowed.includes(name));
  const hasBlocks = program.style === undefined;
  const body = hasBlocks && random() < 0.5 ? pick(...ownBodies, ...mixedBodies)() : program.body;
  return { ...program, triggers, breaksConnections: true, body };
}

/** In the code's own transaction, a shape would query beside it. */
function listOutsideTransactions(block: Block): Statement[] {
  const inside = all(block).flatMap((each) => (each.kind === 'transaction' ? all(each.body) : []));
  return all(block).filter((each) => !inside.includes(each));
}

function replaceIn(block: Block, chosen: Statement | undefined, replace: (each: Statement) => Block): Block {
  return block.flatMap((each) => {
    if (each === chosen) return replace(each);
    return 'body' in each ? { ...each, body: replaceIn(each.body, chosen, replace) } : each;
  });
}
