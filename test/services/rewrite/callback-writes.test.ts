import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { repository } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';

const [mariadb, redis] = await Promise.all([service('mariadb'), service('redis')]);

const pool = "const pool = require('mysql').createPool(process.env.DATABASE_URL);";
const lend = (work) => `const save = (id) => new Promise((resolve, reject) => {
  pool.getConnection((error, connection) => {
    if (error) return reject(error);
    ${work}
  });
});`;
const insert = "connection.query('INSERT INTO items (id) VALUES (?)', [id], (failure) => {";
const settle = 'if (failure) reject(failure); else resolve({ id });';

const shapes = [
  ['releases in its callback', 'mysql', `${pool}\n${lend(`${insert} connection.release(); ${settle} });`)}`, 'save'],
  ['releases at once', 'mysql', `${pool}\n${lend(`${insert} ${settle} });\nconnection.release();`)}`, 'save'],
  [
    "is a model's bound method",
    'sequelize',
    `const Sequelize = require('sequelize');
const sequelize = new Sequelize(process.env.DATABASE_URL, { dialect: 'mysql', logging: false });
const Item = sequelize.define('item', { id: { type: Sequelize.STRING, primaryKey: true } }, { timestamps: false });`,
    'Item.create.bind(Item, { id }, {})',
  ],
];

test.skipIf(!mariadb.available || !redis.available).each(shapes)(
  'a write that %s commits with its event',
  async (_, orm, head, write) => {
    const source = `const Queue = require('bull');
${head}
const queue = new Queue('items', process.env.REDIS_URL);
exports.add = function add(id, describe) {
  return Promise.resolve(id).then(${write}).then(() => queue.add({ id, text: \`\${describe}\` })).then(() => id);
};`;
    const dependencies = { [orm]: '*', ...(orm === 'sequelize' && { mysql2: '*' }), bull: '*' };
    const cwd = temporaryProject({ 'package.json': JSON.stringify({ dependencies }), 'src/items.js': source });
    await outboxify(['migration', 'outbox', '--form', 'captured', '--tool', 'sql', '--database', 'mysql', '--write'], {
      cwd,
    });
    const { stdout } = await outboxify(['rewrite', 'add', '--to', 'dual-publish', '--write', '--format', 'json'], {
      cwd,
    });
    expect(JSON.parse(stdout)).toMatchObject({
      outcome: 'written',
      notes: expect.arrayContaining([expect.stringMatching(/^Protection: all-writes/)]),
    });

    mkdirSync(path.join(cwd, 'node_modules'));
    installRuntime(cwd);
    for (const name of Object.keys(dependencies))
      symlinkSync(
        path.join(repository, 'node_modules', name === 'mysql' ? 'mysql-classic' : name),
        path.join(cwd, 'node_modules', name),
      );
    const database = await createDatabase('mariadb', mariadb.url);
    const kill = "() => process.kill(process.pid, 'SIGKILL')";
    const runUntilKill = (id, describe) => {
      const main = `require('bull').prototype.add = ${kill};
require('./src/items').add('${id}', ${describe});`;
      const env = { DATABASE_URL: database.url, REDIS_URL: redis.url };
      return spawnSync(process.execPath, ['-e', main], { cwd, env, timeout: 120_000 }).signal;
    };
    try {
      expect([runUntilKill('before', `{ toString: ${kill} }`), runUntilKill('after', "''")]).toEqual([
        'SIGKILL',
        'SIGKILL',
      ]);
      expect(await database.rows('items')).toMatchObject([{ id: 'after' }]);
      expect(await database.rows('outbox')).toMatchObject([{ status: 'pending' }]);
    } finally {
      await database.drop();
    }
  },
);
