// Programs that the explicit form is meant for, and the middleware and flush listeners that may surround them.
import { createRandom } from '../grammar.js';
import type { Block, Caller, Program, Statement } from './grammar.js';
import { method } from './render-body.js';
import { service, toFile, type Files } from './render.js';

/** Writes, each followed by messages that are plain, conditional, repeated or caught. A message whose id begins with `r` is rejected. */
export function drawExplicit(seed: number): Program {
  const random = createRandom(seed + 6_000_003);
  const pick = <T>(...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)] as T;
  let count = 0;
  const id = (letter = 's'): string => `${letter}${(count += 1)}`;
  const publish = (): Statement => ({
    kind: 'publish',
    id: id(pick('s', 's', 's', 's', 's', 'r')),
    path: pick('direct', 'direct', 'direct', 'port', 'helper', 'swallowing-port'),
    stamp: pick('none', 'none', 'none', 'delay', 'after-current-bus'),
    style: pick('inline', 'inline', 'variable', 'envelope'),
  });
  const messages = (): Block => {
    const kind = pick('one', 'one', 'one', 'if', 'else', 'loop', 'try');
    const body = [publish()];
    const more = random() < 0.4 ? messages() : [];
    if (kind === 'one') return [...body, ...more];
    if (kind === 'try') return [{ kind, id: id(), ending: 'rethrow', body }, ...more];
    return [kind === 'loop' ? { kind, id: id(), body } : { kind, id: id(), isTaken: random() < 0.7, body }, ...more];
  };
  const run = (): Block => {
    if (random() < 0.2)
      return [{ kind: 'aggregate', id: id(), path: pick('direct', 'port'), flushesItself: random() < 0.5 }];
    const write: Statement = {
      kind: 'write',
      id: id(),
      path: pick('direct', 'direct', 'repository', 'dbal', 'update'),
    };
    const form = pick(null, null, null, 'try', 'wrap', 'dbal', 'manual');
    if (form === null) return [write, ...messages()];
    const around: Statement =
      form === 'try'
        ? { kind: 'try', id: id(), ending: 'rethrow', body: [write] }
        : { kind: 'transaction', id: id(), form, body: [write] };
    return [around, ...messages()];
  };
  const first = pick<Block>([], [], [{ kind: 'write', id: id(), path: 'direct' }], [{ kind: 'external', id: id() }]);
  const body = random() < 0.15 ? [{ kind: 'loop', id: id(), body: run() } as const] : run();
  const last = pick<() => Block>(
    () => [],
    () => [],
    run,
    () => [{ kind: 'external', id: id() }],
    () => [{ kind: 'throw', id: id(), isTaken: true }],
  )();
  const callers = pick<Caller[]>(
    ['plain', 'wrapped'],
    ['plain', 'compensating'],
    ['middleware'],
    ['wrapped'],
    ['worker'],
    ['plain'],
  );
  return { seed, callers, bus: pick('bus', 'bus', 'workerBus', 'flushingBus'), body: [...first, ...body, ...last] };
}

export type Surrounding = 'middleware' | 'listener';

/** Each run of the middleware shows in the message's note, and each run of the listener as a call. */
export function withSurroundings(base: Files, surroundings: readonly Surrounding[]): Files {
  const toClass = (code: string): string => toFile({ seed: 0, callers: [], body: [] }, code).replace('App\\P0', 'App');
  const stack = '\\Symfony\\Component\\Messenger\\Middleware\\StackInterface';
  const middleware = `final class Gate implements \\Symfony\\Component\\Messenger\\Middleware\\MiddlewareInterface\n{\n${method(
    `public function handle(Envelope $envelope, ${stack} $stack): Envelope`,
    [
      '$message = $envelope->getMessage();',
      'if ($message instanceof Event) {',
      "    if (str_starts_with($message->step, 'r')) {",
      "        throw new \\DomainException('rejected');",
      '    }',
      "    $message->note .= '+';",
      '    $envelope = $envelope->with($envelope->last(DelayStamp::class) ?? new DelayStamp(120000));',
      '}',
      '',
      'return $stack->next()->handle($envelope, $stack);',
    ],
  )}\n}`;
  const listener = service(
    "#[Autoconfigure(tags: [['doctrine.event_listener' => ['event' => 'onFlush']]])]\nfinal class FlushCount",
    [method('public function onFlush(): void', ["$this->statsd->increment('flush');"])],
  );
  const config = 'config/packages/framework.yaml';
  const gated = (base[config] ?? '')
    .replace('event.bus: ~', 'event.bus: { middleware: [App\\Gate] }')
    .replace(/(?<=(?:flushing|worker)\.bus: .*)\]/g, ', App\\Gate]');
  return {
    ...base,
    ...(surroundings.includes('middleware') && { [config]: gated, 'src/Gate.php': toClass(middleware) }),
    ...(surroundings.includes('listener') && { 'src/FlushCount.php': toClass(listener) }),
  };
}
