import { expect, test } from 'vitest';
import { outboxify } from '../cli/in-process.js';
import { temporaryProject } from '../project.js';

const source = `const Redis = require('ioredis');
const db = require('knex')({ client: 'pg' });
const redis = new Redis();
const announce = (channel, body) => redis.publish(channel, body);

exports.close = async function close(order) {
  await db('orders').where({ id: order.id }).delete();
  await announce('closed', String(order.id));
};

exports.place = async function place(order) {
  await db('orders').insert(order);
  await announce('placed', JSON.stringify({ id: order.id }));
};

exports.ping = () => redis.publish('pinged', JSON.stringify({ at: Date.now() }));
`;
const subscriber = (name: string): string => `const { createClient } = require('redis');
const db = require('knex')({ client: 'pg' });
async function ${name}(message) {
  await db('log').insert({ message });
}
createClient().subscribe('${name}', ${name});
`;

test('an inbox that gets no ids is named, and does not open the gate for a message that can carry none', async () => {
  const names = ['closed', 'placed', 'pinged'];
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'orders', dependencies: { knex: '3', pg: '8', ioredis: '5', redis: '5' } }),
    'src/orders.js': source,
    ...Object.fromEntries(names.map((name) => [`src/${name}.js`, subscriber(name)])),
  });
  const run = async (line: string) => {
    const args = [...line.split(' '), '--format', 'json'];
    const first = JSON.parse((await outboxify(args, { cwd })).stdout);
    const answers = (first.questions ?? []).flatMap(({ id, choices }) => ['--answer', `${id}=${choices[0].value}`]);
    return answers.length === 0 ? first : JSON.parse((await outboxify([...args, ...answers], { cwd })).stdout);
  };
  const notesOf = async (line: string) => {
    const { outcome, notes } = await run(line);
    expect(outcome, line).toBe('written');
    return notes.filter((note) => note.includes('event id'));
  };
  for (const table of ['outbox', 'inbox']) await run(`migration ${table} --write`);
  expect(await notesOf('inbox placed --write')).toEqual([
    expect.stringContaining('when its handler is at dual-publish'),
  ]);
  expect(await notesOf('inbox pinged --write')).toEqual([expect.stringContaining('is never rewritten')]);
  expect(await notesOf('inbox closed --write')).toEqual([expect.stringContaining('not a JSON object')]);
  expect(await notesOf('rewrite close --to dual-publish --write')).toEqual([
    expect.stringContaining("'String(order.id)'"),
  ]);
  expect(await notesOf('rewrite place --to dual-publish --write')).toEqual([]);

  const { missingIds } = await run('status');
  expect(missingIds.map(({ subscriber: name, cause }) => `${name} ${cause}`)).toEqual([
    'closed no-room',
    'pinged no-write',
  ]);
  expect((await outboxify(['status'], { cwd })).stdout).toContain(
    '3 of 3 subscribers use it, but 2 get messages without an id',
  );
  expect((await run('relay --repeat --write')).reasons).toMatchObject([
    { code: 'message-without-id' },
    { message: expect.stringMatching(/--repeat \S*placed$/) },
  ]);
});
