/** The shapes between a write and its publish that the tool settles without a question. */
import { createRandom, type Block, type Program, type Statement } from './grammar.js';
import { renderUnawaited, type UnawaitedShape } from './holds.js';
import type { OrmSyntax } from './orms.js';
import type { Shaped } from './render-shapes.js';

export const defaultShapes = [
  'client-set-up',
  'query-wrapper',
  'cache-read',
  'http-get',
  'notice',
  'logged-notice',
  'guarded-clear',
  'unawaited-call',
  'all-settled',
  'throw',
  'caught-error',
  'update-of-no-row',
  'call-in-own-transaction',
  'unawaited-publish',
  'client-guard',
] as const;

export type DefaultShape = (typeof defaultShapes)[number] | UnawaitedShape;

/**
 * Gives a program the body of a default. Seeds go through the shapes in four rounds: alone, alone with the default
 * overridden, and both again beside other code, which may rule the default out.
 */
export function withDefaults(program: Program): Program {
  const { seed } = program;
  const round = Math.floor(seed / defaultShapes.length) % 4;
  const random = createRandom(seed + 0.25);
  const pick = <T>(...choices: readonly T[]): T => choices[Math.floor(random() * choices.length)] as T;
  let count = 200;
  const id = (): string => `s${(count += 1)}`;
  const write = (): Statement => ({ kind: 'write', id: id(), path: pick('direct', 'helper', 'port') });
  const shaped = (shape: DefaultShape): Statement => ({ kind: 'default', id: id(), shape, isTaken: random() < 0.5 });
  const shape = defaultShapes[seed % defaultShapes.length];
  const other = (): Block =>
    round < 2
      ? []
      : pick<Block>(
          [],
          [write()],
          [{ kind: 'payment', id: id() }],
          [shaped(pick(...defaultShapes))],
          [shaped('throw')],
        );
  const start: Block = shape === 'update-of-no-row' ? [shaped(shape), write()] : [write(), shaped(shape)];
  const work: Block = [
    ...(shape === 'call-in-own-transaction' ? [{ kind: 'transaction', isManaged: true, body: start } as const] : start),
    ...other(),
    { kind: 'publish', id: id(), path: pick('direct', 'forwarding'), isAwaited: true, isMutated: false },
  ];
  const around = pick<Block>(
    work,
    work,
    [{ kind: 'loop', body: work }],
    [{ kind: 'try', ending: pick('swallow', 'rethrow', 'finally'), body: work }],
  );
  const body: Block = round < 2 ? work : around;
  return {
    ...program,
    answerSeed: seed,
    overridesDefaults: round % 2 === 1,
    body: shape === 'caught-error' ? [{ kind: 'try', ending: 'swallow', body }] : body,
  };
}

/** Expressions for a statement's label, the row written before it, and its condition; `step` is a name of its own. */
type Names = Readonly<Record<'step' | 'id' | 'written' | 'condition' | 'message' | 'client' | 'send', string>>;

export function renderDefault(shape: DefaultShape, names: Names, syntax: OrmSyntax): Shaped {
  const { step, id, written, condition, message, client, send } = names;
  const mail = `await mailer.sendMail({ to: ${id}, text: ${written} });`;
  const post = `fetch('https://partner.invalid/' + ${id}, { method: 'POST', body: ${written} })`;
  const [mailer, redis] = ['const mailer = createTransport({});', 'const redis = new Redis();'];
  switch (shape) {
    case 'client-set-up':
      return {
        top: "let client;\nfunction getClient() {\nif (!client) {\nclient = new Redis();\nclient.on('error', (error) => console.error(error));\n}\nreturn client;\n}",
        text: 'getClient();',
      };
    case 'query-wrapper':
      return {
        top: "const durations = new Histogram({ name: 'query' });\nasync function timed(query) {\nconst end = durations.startTimer();\ntry {\nreturn await query();\n} finally {\nend();\n}\n}",
        text: `seen.push(sizeOf(await timed(() => ${syntax.count((root) => root)})));`,
      };
    case 'cache-read':
      return { top: redis, text: "seen.push(Number(await redis.hget('rates', 'EUR')));" };
    case 'http-get':
      return {
        text: `const ${step} = await fetch('https://partner.invalid/' + ${id});\nseen.push(Number(await ${step}.text()));`,
      };
    case 'notice':
      return { top: mailer, text: mail };
    case 'logged-notice':
      return { top: mailer, text: `try {\n${mail}\n} catch (error) {\nconsole.error(error);\n}` };
    case 'guarded-clear':
      return { top: redis, text: `if (await redis.get(${written})) await redis.del(${written});` };
    case 'unawaited-call':
      return { text: `${post}.catch((error) => console.error(error));` };
    case 'all-settled':
      return { text: `await Promise.allSettled([${post}]);` };
    case 'call-in-own-transaction':
      return { text: `await fetch('https://partner.invalid/' + ${id}, { method: 'POST' });` };
    case 'unawaited-publish':
      return {
        top: `async function readAndAnnounce(message) {\nconst end = markBusy();\ntry {\nawait ${syntax.count((root) => root)};\nif (message.tags.length === 0) return;\nawait ${send};\n} finally {\nend();\n}\n}`,
        // The second call fails, which the legacy handler survives.
        text: [message, '{}']
          .map((each) => `readAndAnnounce(${each}).catch((error) => console.error(error));`)
          .join('\n'),
      };
    case 'client-guard':
      return {
        top: `async function sendIfConnected(message) {\nif (!${client}) return;\nawait ${send};\n}`,
        text: `await sendIfConnected(${message});`,
      };
    case 'throw':
    case 'caught-error':
      return { text: `if (${condition}) throw new Error('refused');` };
    case 'update-of-no-row': {
      const update = updates[syntax.orm]?.(`begin(${condition} ? 'none' : 'seed')`);
      if (update === undefined) return { text: '' };
      return {
        text: `const ${step} = await ${update[0]};\nif (${step}${update[1]} === 0) throw new Error('refused');`,
      };
    }
    default:
      return renderUnawaited(shape, names, syntax);
  }
}

/** An update of one row, and where its result has the number of rows. */
export const updates: Partial<Record<OrmSyntax['orm'], (id: string) => readonly [string, string]>> = {
  pg: (id) => [`db.query('UPDATE items SET amount = 1 WHERE id = $1', [${id}])`, '.rowCount'],
  knex: (id) => [`db('items').where({ id: ${id} }).update({ amount: 1 })`, ''],
  typeorm: (id) => [`db.getRepository(Item).update({ id: ${id} }, { amount: 1 })`, '.affected'],
  prisma: (id) => [`db.item.updateMany({ where: { id: ${id} }, data: { amount: 1 } })`, '.count'],
  mongodb: (id) => [`Item.updateOne({ _id: ${id} }, { $set: { amount: 1 } })`, '.matchedCount'],
};
