import { expect, it } from 'vitest';
import { plannedProject } from '../publish-kit.js';

const head = `const { createClient } = require('@clickhouse/client');
const { Queue } = require('bullmq');
const cassandra = require('cassandra-driver');
const db = require('knex')({ client: 'pg' });
const queue = new Queue('loans');
const clicks = createClient();
const wide = new cassandra.Client({});
async function load(id, options = {}) {
  if (options.remembers) await db('visits').insert({ id });
  await fetch('price');
}
async function loadWithDefaults(id, options) {
  Object.assign(options, globalThis.defaults);
  if (options.remembers) await db('visits').insert({ id });
  await fetch('price');
}`;

const click = "await clicks.insert({ table: 'visits', values: [{ id }] });";
const handlers = {
  inClickHouse: click,
  inCassandra: "await wide.execute('INSERT INTO visits (id) VALUES (?)', [id]);",
  inBoth: `await db('loans').insert({ id }); ${click}`,
  ruledOut: 'await load(id);',
  changedOptions: 'await loadWithDefaults(id, {});',
  reachedLater: 'await load(id); await load(id, { remembers: true });',
  reachedFirst: 'await load(id, { remembers: true }); await load(id);',
};

it('offers no gap to a handler without a write that a transaction could hold', async () => {
  const functions = Object.entries(handlers).map(
    ([name, body]) => `exports.${name} = async function ${name}(id) {\n${body}\nawait queue.add('seen', { id });\n};`,
  );
  const { obstacles, rewrite } = await plannedProject({ 'src/loans.js': [head, ...functions].join('\n') }, ['bullmq']);

  expect(await obstacles()).toEqual({
    inClickHouse: 'nothing-to-protect',
    inCassandra: 'nothing-to-protect',
    inBoth: 'gap',
    ruledOut: 'nothing-to-protect',
    changedOptions: 'gap',
    reachedLater: 'gap',
    reachedFirst: 'gap',
  });
  expect((await rewrite('inClickHouse')).reasons[0].message).toContain('writes only to ClickHouse');
});
