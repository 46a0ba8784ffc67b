import { it } from 'vitest';
import { buildOldService, expectProtection } from './floor-kit.js';
import { hasServers, onPostgres, withBull } from './floor-postgres.js';
import { service } from './service.js';

const node = await service('node-12');

it.skipIf(!node.available || !hasServers)(
  'protects a handler on Node 12, Knex 0.20, Objection 2, pg 7, Bull 3',
  async () => {
    const surroundings = await onPostgres(node.url);
    const built = await buildOldService(
      {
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
      },
      surroundings,
    );
    await expectProtection(built, surroundings);
  },
);
