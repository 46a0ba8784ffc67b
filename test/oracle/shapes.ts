import { updates } from './defaults.js';
import {
  all,
  createRandom,
  type Block,
  type Program,
  type PublishShape,
  type Statement,
  type WriteShape,
} from './grammar.js';
import type { OrmSyntax } from './orms.js';
import { hasShape } from './render-shapes.js';
import { hasTimeouts } from './timeouts.js';

const writeShapes: readonly WriteShape[] = [
  'builder',
  'generator',
  'registry',
  'hook',
  'wrapper',
  'context',
  'query-callback',
  'promise-list',
];
const publishShapes: readonly PublishShape[] = ['named', 'job', 'logged', 'buffering', 'registry', 'hook'];

/** Gives a program seeded answers, and one of the shapes that only the tool rewrites. The seed chooses which. */
export function withShapes(given: Program): Program {
  const { seed, subscription, contentions } = given;
  const program = { ...given, answerSeed: seed, overridesDefaults: seed % 2 === 1 };
  const random = createRandom(seed + 0.5);
  const pick = <T>(...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)] as T;
  if (contentions !== undefined)
    return {
      ...program,
      contentions: [...contentions, ...pick([], ['payment'], ['check'], ['failure-record'], ['payment', 'check'])],
    };
  let count = 100;
  const id = (): string => `s${(count += 1)}`;
  const write = () => ({ kind: 'write', id: id(), path: pick('direct', 'helper', 'port') }) as const;
  const publish = () =>
    ({
      kind: 'publish',
      id: id(),
      path: pick('forwarding', 'enriching', 'direct'),
      isAwaited: true,
      isMutated: false,
    }) as const;
  const obstacle = (): Block =>
    pick<Block>([], [{ kind: 'throw', isTaken: random() < 0.4 }], [{ kind: 'payment', id: id() }]);
  const payment = (): Block => [
    write(),
    { kind: pick('payment', 'external'), id: id() },
    write(),
    ...obstacle(),
    publish(),
  ];
  const recorded = (body: Block): Block => [
    {
      kind: 'try',
      ending: pick('rethrow', 'rethrow', 'swallow', 'finally'),
      body,
      response: pick<Block>([write()], [write(), publish()], [publish()]),
    },
  ];
  const named = (): Statement => {
    const event = { ...publish(), shape: 'named' } as const;
    return pick<Statement>(event, { ...event, isAwaited: false }, { kind: 'try', ending: 'swallow', body: [event] });
  };
  const variants: readonly (() => Partial<Program>)[] = [
    () => ({}),
    () => ({ body: [...pick<Block>([], [write()]), ...recorded([write(), ...obstacle(), publish()])] }),
    () => ({ body: pick(payment(), payment(), recorded(payment())) }),
    () => ({
      body: [
        {
          kind: 'loop',
          body: pick<Block>([write(), ...obstacle(), publish()], payment(), recorded([write(), publish()])),
        },
      ],
    }),
    () => ({ body: [write(), named(), named(), ...pick<Block>([], [named()])] }),
    () => ({ body: reshape(program.body, 'write', pick(...writeShapes)) }),
    () => ({ body: [write(), { ...write(), shape: pick(...writeShapes) }, ...obstacle(), publish()] }),
    () => ({ body: reshape(program.body, 'publish', pick(...publishShapes)) }),
    () => ({ body: [write(), ...obstacle(), { ...publish(), shape: pick(...publishShapes) }] }),
    () => ({ body: [write(), { kind: 'background-write', id: id() }, ...obstacle(), publish()] }),
    () =>
      subscription === undefined
        ? {
            style: pick('returned-chain', 'caught-chain', 'callback'),
            isMethod: false,
            body: [
              write(),
              ...pick<Block>([], [write()], obstacle()),
              publish(),
              ...pick<Block>([], [publish()], [{ kind: 'read' }]),
            ],
          }
        : { subscription: { ...subscription, source: 'amqp', nacks: true, acksEarly: false, recordsFailure: true } },
  ];
  return { ...program, ...variants[seed % variants.length]() };
}

function reshape(block: Block, kind: 'write' | 'publish', shape: WriteShape | PublishShape): Block {
  return block.map((each) => {
    // In the code's own transaction, a shape would query beside it.
    if ('body' in each) return each.kind === 'transaction' ? each : { ...each, body: reshape(each.body, kind, shape) };
    return each.kind === kind ? ({ ...each, shape } as Statement) : each;
  });
}

/** Names the shapes of a program, so that a campaign can say which of them it has run. */
export function shapesOf({ body, style, subscription }: Program, syntax: OrmSyntax): string[] {
  const names = all(body).map((each) => {
    if (each.kind === 'default') return (each.shape !== 'update-of-no-row' || syntax.orm in updates) && each.shape;
    if ('shape' in each) return hasShape(syntax, each.shape) && `${each.shape}-${each.kind}`;
    if (each.kind === 'timed-read') return hasTimeouts(syntax) && each.kind;
    if (each.kind === 'try') return each.response && 'response';
    return /^(?:payment|background-write|loop|together|guard|callee|shared-.*)$/.test(each.kind) && each.kind;
  });
  return [...new Set([...names, style, subscription?.recordsFailure && 'response'])].filter(
    (each) => typeof each === 'string',
  );
}
