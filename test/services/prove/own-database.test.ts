import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { linkPackages } from '../example-app.js';
import { service } from '../service.js';

const [postgres, jest] = await Promise.all([service('postgres'), service('jest')]);

const connect = 'new Sequelize(process.env.DATABASE_URL, { logging: false })';
const files = {
  'package.json': JSON.stringify({ name: 'choir', dependencies: { sequelize: '*', pg: '*', bullmq: '*' } }),
  'src/item.js': `const { DataTypes, Model } = require('sequelize');
class Item extends Model {}
const columns = { id: { type: DataTypes.STRING, primaryKey: true } };
module.exports = { Item, bind: (sequelize) => Item.init(columns, { sequelize, tableName: 'items', timestamps: false }) };`,
  'src/main.js': `const { Sequelize } = require('sequelize');
const sequelize = ${connect};
require('./item').bind(sequelize);`,
  'src/office.js': `const { Queue } = require('bullmq');
const { Item } = require('./item');
class Office {
  constructor(queue = new Queue('letters')) {
    this.queue = queue;
  }
  async enrol(id) {
    await Item.create({ id });
    // read
    await this.queue.add('enrolled', { id });
  }
}
module.exports = { Office };`,
  'jest/setup.js': `const { Sequelize } = require('sequelize');
const sequelize = ${connect};
require('../src/item').bind(sequelize);
afterAll(() => sequelize.close());`,
  'src/office.test.js': `const { Office } = require('./office');
it('announces a singer', async () => {
  const members = {};
  const queue = new Proxy({}, { get: (_, name) => (members[name] ??= jest.fn()) });
  await new Office(queue).enrol(String(Math.random()));
  expect(queue.add).toHaveBeenCalledTimes(1);
});`,
};

it.skipIf(!postgres.available || !jest.available).each([
  ['a scope', 'await Item.count();', 'same statements and message fields'],
  ['the explicit form', '', 'stored in a transaction that had a write'],
])("proves %s with a test's own Sequelize, and a queue whose every member is a mock", async (_, read, compared) => {
  const cwd = temporaryProject({ ...files, 'src/office.js': files['src/office.js'].replace('// read', read) });
  const database = await createDatabase('postgresql', postgres.url);
  onTestFinished(() => database.drop());
  for (const command of ['init', 'migration outbox --tool sql --write', 'rewrite --all --write'])
    expect((await outboxify(command.split(' '), { cwd })).code, command).toBe(0);
  linkPackages(cwd, ['test/tools']);
  const config = JSON.stringify({ transform: {}, setupFilesAfterEnv: ['./jest/setup.js'] });
  const command = [process.execPath, path.join(jest.url, 'jest/bin/jest.js'), '--config', config];

  const { stdout, stderr } = await outboxify(['prove', '--', ...command], {
    cwd,
    env: { DATABASE_URL: database.url, TMPDIR: temporaryProject({}) },
  });

  expect(stdout, stderr).toContain(compared);
  expect(stdout).toContain('1 of 1 outbox row deliverable');
});
