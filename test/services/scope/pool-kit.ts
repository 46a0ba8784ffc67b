import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import { project } from '../../rewrite/typescript/publish-kit.js';
import { linkPackages } from '../example-app.js';

const prelude = `const fs = require('fs');
const { queue } = require('./src/queue');
const loans = require('./src/loans');
const admin = new (require(process.env.PG).Pool)({ connectionString: process.env.DATABASE_URL, application_name: 'admin' });
const rows = async (sql) => (await admin.query(sql)).rows;
const until = async (test) => { while (!(await test())) await new Promise((go) => setTimeout(go, 20)); };
const drained = () => until(async () => (await rows("SELECT 1 FROM outbox WHERE status = 'pending'")).length === 0);
const migrate = async () => {
  for (const name of fs.readdirSync('migrations').sort()) if (!name.includes('down')) await rows(fs.readFileSync('migrations/' + name, 'utf8'));
};
const dropConnections = () => rows("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND application_name <> 'admin'");
const sent = [];
let beforeSend = () => {};
const add = queue.add.bind(queue);
queue.add = async (...args) => {
  await beforeSend();
  sent.push(args[1].id);
  return add(...args);
};`;

/** A service on a PostgreSQL driver and BullMQ. `execute` runs a function body after `prelude`, in a new process. */
export async function createService(driver: string, files: Record<string, string>, urls: Record<string, string>) {
  const made = await project(
    {
      'package.json': JSON.stringify({ name: 'library', dependencies: { [driver]: '*', bullmq: '*' } }),
      'migrations/001_loans.sql': 'CREATE TABLE loans (id text);',
      'src/queue.js': `const { Queue } = require('bullmq');
const queue = new Queue(process.env.QUEUE, { connection: { url: process.env.REDIS_URL } });
module.exports = { queue };`,
      ...files,
    },
    [],
  );
  linkPackages(made.cwd, ['test/tools']);
  const env = {
    ...urls,
    QUEUE: randomUUID(),
    PG: `${process.cwd()}/node_modules/pg`,
    OUTBOX_RECOVERY_GRACE_MS: '1000',
    OUTBOX_CLEAR_SENT: 'off',
  };
  const execute = async (body: string) => {
    const main = `${prelude}\n(async () => {${body}})().then((result) => process.stdout.write(JSON.stringify(result), () => process.exit()));`;
    const options = { cwd: made.cwd, env, timeout: 100_000 };
    return JSON.parse((await promisify(execFile)(process.execPath, ['-e', main], options)).stdout);
  };
  return { ...made, execute };
}
