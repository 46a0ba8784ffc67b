/** The code around a write and its publish by which a handler could notice a transaction. */
import { createRandom, type Block, type Program, type Statement } from './grammar.js';

/** Gives a program a guard before the write, shared arguments, several publishes, or a caller with a `catch` or `finally`. */
export function withSurroundings(program: Program): Program {
  const random = createRandom(program.seed + 0.75);
  const pick = <T>(...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)] as T;
  let count = 300;
  const id = (): string => `s${(count += 1)}`;
  const write = (): Statement => ({ kind: 'write', id: id(), path: pick('direct', 'helper', 'port') });
  const call = (): Statement => ({ kind: pick('external', 'payment'), id: id() });
  const publish = (): Statement => ({
    kind: 'publish',
    id: id(),
    path: pick('direct', 'forwarding', 'enriching', 'swallowing'),
    isAwaited: true,
    isMutated: random() < 0.2,
  });
  const guard = (): Block => [{ kind: 'guard', isTaken: random() < 0.1 }, write(), call()];
  const between = (): Block =>
    pick<Block>(
      [],
      [],
      [],
      [{ kind: 'read' }],
      [write()],
      [call()],
      [{ kind: 'shared-notices', id: id() }],
      [{ kind: 'throw', isTaken: random() < 0.4 }],
    );
  const publishes = (): Block =>
    pick<Block>(
      [publish()],
      [publish(), publish()],
      [publish(), ...between(), publish(), publish()],
      [{ kind: 'shared-messages', id: id() }],
    );
  const work: Block = [
    ...pick<Block>([], guard()),
    write(),
    ...between(),
    ...publishes(),
    ...pick<Block>([], [], between()),
  ];
  // A caller that writes and publishes would be a second handler.
  const caught = (body: Block): Block => [
    {
      kind: 'try',
      ending: pick('rethrow', 'swallow', 'finally'),
      body,
      response: pick<Block>(
        [],
        [write()],
        [write()],
        [call()],
        body === work ? [write(), publish()] : [call(), write()],
      ),
    },
  ];
  const callee = (body: Block): Block => [{ kind: 'callee', id: id(), body }];
  const body = pick(
    work,
    caught(work),
    caught(callee(work)),
    [write(), ...caught(callee(work))],
    caught(callee(caught(work))),
  );
  return { ...program, answerSeed: program.seed, body };
}
