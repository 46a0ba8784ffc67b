import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { outboxify } from '../../../cli/in-process.js';
import { preparedProject } from '../../../cli/prepared.js';

/** A service on pg with an inbox, and these files. */
export async function inboxProject(files, { url = 'postgres://localhost/mail', packages = [], form = [] } = {}) {
  const names = ['pg', 'amqplib', 'bull', 'bullmq', 'kafkajs', ...packages];
  const pool = `new Pool({ connectionString: '${url}' })`;
  const database =
    'tsconfig.json' in files
      ? { 'src/db.ts': `import { Pool } from 'pg';\n\nexport const pool = ${pool};\n` }
      : { 'src/db.js': `const { Pool } = require('pg');\n\nconst pool = ${pool};\n\nmodule.exports = { pool };\n` };
  const dependencies = Object.fromEntries(names.map((name) => [name, '*']));
  const cwd = await preparedProject(
    { 'package.json': JSON.stringify({ name: 'mail', dependencies }), ...database, ...files },
    [['init'], ['migration', 'inbox', '--write', '--tool', 'sql', '--database', 'postgresql', ...form]],
  );
  const run = async (...args) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const write = (file, text) => {
    mkdirSync(path.dirname(path.join(cwd, file)), { recursive: true });
    writeFileSync(path.join(cwd, file), text);
  };
  return { cwd, run, write, read: (file) => readFileSync(path.join(cwd, file), 'utf8') };
}
