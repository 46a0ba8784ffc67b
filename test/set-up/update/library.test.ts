import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { toMongodbTarget } from '../../../src/cli/database.js';
import { defaultConfig } from '../../../src/workspace/config.js';
import { openWorkspace } from '../../../src/workspace/disk.js';
import { outboxify } from '../../cli/in-process.js';
import { readTree } from '../../codemods/harness.js';
import { temporaryProject } from '../../project.js';

async function run(cwd, ...args) {
  const { code, stdout, stderr } = await outboxify([...args, '--write'], { cwd });
  expect(code, stdout + stderr).toBe(0);
}

test("the project's formatter runs on the generated files, and an update keeps them so", async () => {
  const cwd = temporaryProject({ '.prettierrc': '{ "semi": false }' });
  cpSync('fixtures/apps/tickets', cwd, { recursive: true });
  mkdirSync(path.join(cwd, 'node_modules'));
  symlinkSync(path.resolve('node_modules/prettier'), path.join(cwd, 'node_modules/prettier'), 'junction');
  await run(cwd, 'migration', 'outbox');
  await run(cwd, 'migration', 'inbox');
  await run(cwd, 'relay', '--transport', 'bullmq', '--force', 'test');
  const files = readTree(path.join(cwd, 'src/outbox'));
  expect([...files].filter(([, text]) => /^(?!\s*(?:\/\/|\/?\*)).*;$/m.test(text))).toEqual([]);
  await run(cwd, 'update');
  expect(readTree(path.join(cwd, 'src/outbox'))).toEqual(files);
});

test('update keeps the name of a MongoDB database in the settings', async () => {
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'loans', dependencies: { mongodb: '6', bullmq: '5' } }),
    'src/db.js': `const { MongoClient } = require('mongodb');
const client = new MongoClient(process.env.URL);
exports.loans = client.db('library').collection('loans');
`,
  });
  await run(cwd, 'migration', 'outbox');
  await run(cwd, 'update');
  const workspace = openWorkspace(cwd, { exclude: [] });
  const service = { root: '.', outbox: 'src/outbox' };
  expect(toMongodbTarget({ workspace, config: defaultConfig }, { url: '', service }).database).toBe('library');
});
