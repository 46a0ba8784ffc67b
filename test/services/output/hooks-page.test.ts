import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished } from 'vitest';
import { placeExplicitRuntime, placeRuntime } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { repetitions } from '../../repetitions.js';
import { service } from '../service.js';

const postgres = await service('postgres');
const page = readFileSync('docs/hooks.md', 'utf8');
const readTables = (text) =>
  Object.fromEntries(
    Array.from(text.matchAll(/^\| (\w+) \| (`.*?`) \|/gm), ([, where, names]) => [where, names.match(/\w+/g).sort()]),
  );
const [ofNode, listed] = [readTables(page.split('\n## ')[1]), readTables(page)];

async function prepare(library, engine, tool, folder = placeRuntime(library.toLowerCase(), engine, tool).folder) {
  const database = await createDatabase('postgresql', postgres.url);
  onTestFinished(() => database.drop().then(() => rmSync(folder, { recursive: true })));
  const args = ['test/services/output/hosts/list-hooks.cjs', folder, library, database.url];
  return async (env = {}) => JSON.parse((await promisify(execFile)(process.execPath, args, { env })).stdout);
}

describe.skipIf(!postgres.available)('the page of hooks', () => {
  it('lists what a service has replaced, and its switch leaves Node alone', async () => {
    const listHooks = await prepare('pg', 'postgresql');
    const { pg, amqplib, kafkajs, nats } = listed;

    expect(await listHooks()).toEqual({ replaced: { ...ofNode, pg, amqplib, kafkajs, nats }, stacks: 0 });
    expect((await listHooks({ OUTBOX_NODE_HOOKS: 'off' })).replaced).toEqual({ pg, amqplib, kafkajs, nats });
  });

  it('has only the closing of the pool to list for the explicit form', async () => {
    const listHooks = await prepare('pg', 'postgresql', undefined, placeExplicitRuntime('pg', 'postgresql'));

    expect(await listHooks({ FORM: 'explicit' })).toEqual({
      replaced: { pg: ['end'] },
      signals: [],
      rows: [{ status: 'sent' }],
    });
  });

  it.for([
    ['Knex', 'postgresql'],
    ...repetitions(
      ['mysql2', 'mariadb'],
      ['Sequelize', 'postgresql'],
      ['TypeORM', 'postgresql'],
      ['mongodb', 'mongodb', 'mongodb-6'],
    ),
  ])('lists what the join of %s replaces', async ([library, engine, tool]) => {
    const listHooks = await prepare(library, engine, tool);

    expect((await listHooks()).replaced).toEqual({ ...ofNode, [library]: listed[library] });
  });
});
