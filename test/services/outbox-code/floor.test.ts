import { appendFileSync } from 'node:fs';
import path from 'node:path';
import { expect, it } from 'vitest';
import { buildOldService, expectExplicitProtection, expectProtection, waitForLines } from './floor-kit.js';
import { hasServers, onPostgres, withBull } from './floor-postgres.js';
import { service } from '../service.js';

const node = await service('node-12');

const onObjection = {
  dependencies: { knex: '0.20.13', objection: '2.1.3', pg: '7.18.2', bull: '3.13.0' },
  files: {
    'knexfile.js': "module.exports = { client: 'pg', connection: process.env.DATABASE_URL };\n",
    'src/db.js': `const Knex = require('knex');
const { Model } = require('objection');

const knex = Knex({ client: 'pg', connection: process.env.DATABASE_URL });
Model.knex(knex);

class Hive extends Model {
  static get tableName() {
    return 'hives';
  }
}

module.exports = { Hive };
`,
    'src/hives.js': withBull('Hive', 'Hive.query().insert({ label })'),
  },
  migrate: ['node_modules/knex/bin/cli.js', 'migrate:latest'],
};

it.skipIf(!node.available || !hasServers)(
  'protects a handler on Node 12, Knex 0.20, Objection 2, pg 7, Bull 3',
  async () => {
    const surroundings = await onPostgres(node.url);
    const built = await buildOldService(onObjection, surroundings);
    await expectProtection(built, surroundings);

    // As a later version might, Knex takes its connections past the join.
    const { database } = surroundings;
    await database.run('TRUNCATE hives, outbox');
    const bypass = 'delete knex.client.acquireConnection;\ndelete knex.client.releaseConnection;\n';
    appendFileSync(path.join(built.root, 'src/db.js'), bypass);
    const output = await waitForLines(built.start('together'), 'done');
    expect(output).toContain('THE JOIN DOES NOT WORK');
    expect(await database.column('hives', 'label')).toHaveLength(40);
    await waitForLines(built.start('consume'), 'got ', 20);
  },
);

it.skipIf(!node.available || !hasServers)('protects it in the explicit form too', async () => {
  await expectExplicitProtection(onObjection, await onPostgres(node.url));
});
