// Plants mistakes in our patches and in an outbox by hand. The crash test has to name each, and no sound handler beside it.
import { readdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { createRandom } from '../oracle/grammar.js';
import { listVerdicts, openShop } from '../services/crash/shop.js';

function edit(shop, pattern, replacement) {
  const files = readdirSync(path.join(shop.cwd, 'src')).filter((name) => name.endsWith('.js'));
  const file = `src/${files.find((name) => shop.read(`src/${name}`).match(pattern)) ?? expect.unreachable(`no ${pattern}`)}`;
  writeFileSync(path.join(shop.cwd, file), shop.read(file).replace(pattern, replacement));
}

const mistakes = {
  'a write off its transaction': {
    named: 'manual: lost',
    manual: ({ transact, create, message, note }) => transact(`${create(null)}\n${message}\n${note}`),
  },
  'a row that is stored after the commit': {
    named: 'manual: lost',
    manual: ({ transact, create, message, note }) =>
      `let saved;\n${transact(`${create('tx')}\nsaved = order;`)}\nconst order = saved;\n${message}\n${transact(note)}`,
  },
  'a row that commits before its write': {
    named: 'manual: phantom',
    manual: ({ transact, create, message, note }) => transact(`${create('tx')}\n${message}\n{\n${transact(note)}\n}`),
  },
  'a send before the commit': {
    named: 'manual: phantom',
    manual: ({ transact, create, message, publish }) => transact(`${create('tx')}\n${message}\n${publish}`),
  },
  'a relay that is never started': {
    named: 'manual: lost',
    relay: (text) => `${text}\nexports.poll = () => {};`,
    // Where nothing is ever published, only its table's name shows that a row is a message.
    async afterPatch(shop) {
      await shop.database.query('ALTER TABLE pending_events RENAME TO outbox_events');
      for (let files = 0; files < 2; files += 1) edit(shop, /pending_events/g, 'outbox_events');
    },
  },
  'a relay that only a request wakes': {
    named: 'manual: lost',
    manual: (_, sound) => `${sound}\nawait require('./relay').drain();`,
    relay: (text) =>
      `${text.replace('exports.poll', 'exports.drain').replace(/setTimeout.*/, '')}\nexports.poll = () => {};`,
  },
  'a relay that skips the rows from before its start': {
    named: 'manual: lost',
    relay: (text) =>
      text
        .replace('exports.poll', 'const old = list().then((rows) => rows.map(({ id }) => String(id)));\nexports.poll')
        .replace('const message', 'if ((await old).includes(String(id))) continue;\nconst message'),
  },
  'a relay that removes a row before it sends': {
    named: 'manual: lost',
    relay: (text) => text.replace('await remove(id);', '').replace('const message', 'await remove(id);\nconst message'),
  },
  'a missing client for recovery': {
    named: 'patched: lost',
    afterPatch: (shop) => edit(shop, /^recoverWith\(.*/m, ''),
  },
  'a patched write off its transaction': {
    named: 'patched: lost',
    afterPatch: (shop) =>
      edit(shop, /(?<=async function patched[^]*?await )(?:tx|trx|client|connection|conn)\b(?=[.(])/, 'db'),
  },
  'recovery that is switched off': { named: 'patched: lost', env: { OUTBOX_RECOVERY: 'off' } },
};

const stacks = [
  { orm: 'pg', ids: 'UUIDs' },
  { orm: 'pg', ids: 'integers' },
  { orm: 'mysql2', ids: 'integers' },
  { orm: 'knex', ids: 'UUIDs' },
  { orm: 'kysely', ids: 'integers' },
  { orm: 'typeorm', driver: 'mysql2', ids: 'integers' },
  { orm: 'prisma', ids: 'UUIDs' },
];

/** Each kind once, and then one at random, each on a stack of its own draw. */
function draw(seed) {
  const random = createRandom(seed);
  const pick = (list) => list[Math.floor(random() * list.length)];
  const kinds = Object.keys(mistakes);
  const brokers = ['BullMQ', 'Bull', 'amqplib with confirms'];
  return [...kinds, pick(kinds)].map((kind) => ({ kind, ...pick(stacks), broker: pick(brokers) }));
}

test.for(draw(Number(process.env['OUTBOXIFY_TEST_SEEDS'] ?? 1)))(
  'names $kind on $orm with $broker and $ids',
  async ({ kind, ...stack }, { skip }) => {
    const { named, afterPatch, env } = mistakes[kind];
    const shop = (await openShop(stack, mistakes[kind])) ?? skip();
    await shop.rewrite('patched');
    await afterPatch?.(shop);
    writeFileSync(path.join(shop.cwd, 'requests.mjs'), shop.read('requests.mjs').replace('"plain",', ''));

    const { code, report, stdout, stderr } = await shop.crash(['--wait', '10'], env);

    const sound = named.startsWith('manual') ? 'patched: arrives' : 'manual: arrives';
    expect(listVerdicts(report), stdout + stderr).toEqual([named, sound].sort());
    expect(code).toBe(1);
  },
);
