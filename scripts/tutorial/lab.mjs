// The `./lab` command of docs/tutorial.md. It runs in the reader's copy of the tickets example, and only uses its own servers.
import { fork } from 'node:child_process';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { start, stop, stopChildrenAtEnd, until } from '../demo/children.mjs';
import { query } from '../demo/postgres.mjs';
import { clear } from '../demo/stage.mjs';
import { addressFile, isListening, readAddresses } from './addresses.mjs';

const usage = 'Usage: ./lab start | migrate | open <title> | stop';
let env = await readAddresses();

async function startServers() {
  if (!existsSync('node_modules/js-redis-server')) throw new Error("Run 'npm install --ignore-scripts' first.");
  if (env === null) {
    const servers = fork(new URL('servers.mjs', import.meta.url), { detached: true, stdio: 'ignore' });
    const { error } = await new Promise((resolve) => {
      servers.once('message', resolve).once('exit', () => resolve({ error: 'their process ended' }));
    });
    if (error !== undefined) throw new Error(`The servers did not start: ${error}`);
    servers.disconnect();
    servers.unref();
    env = await readAddresses();
  }
  console.log('PostgreSQL and the queue are running. Their addresses are in lab.env.');
  await migrate();
}

async function stopServers() {
  rmSync(addressFile, { force: true });
  if (env === null) return console.log('The servers are not running.');
  await until('Stopping the servers', async () => !(await isListening(env.REDIS_URL)));
  console.log('The servers have stopped, and their data is deleted.');
}

/** Runs the new SQL files itself, because `prisma migrate deploy` downloads an engine from outside npm. */
async function migrate() {
  const names = readdirSync('prisma/migrations').filter((name) => /^\d\w+$/.test(name));
  for (const url of [env.DATABASE_URL, env.TEST_DATABASE_URL]) {
    await query(url, 'CREATE TABLE IF NOT EXISTS migrations (name text PRIMARY KEY)');
    const applied = (await query(url, 'SELECT name FROM migrations')).map(({ name }) => name);
    for (const name of names.filter((each) => !applied.includes(each)).sort()) {
      await query(url, readFileSync(`prisma/migrations/${name}/migration.sql`, 'utf8'));
      await query(url, 'INSERT INTO migrations VALUES ($1)', [name]);
      if (url === env.DATABASE_URL) console.log(`Applied ${name}.`);
    }
  }
}

/**
 * Starts a built file of the service, and returns its process once a condition holds.
 * @param {string} file
 * @param {(output: string) => boolean | Promise<boolean>} condition
 */
async function runUntil(file, condition) {
  if (!existsSync(file)) throw new Error(`${file} does not exist. Run 'npm run build' first.`);
  const child = start(file, process.execPath, [file], { env: { ...env, OUTBOX_RECOVERY_GRACE_MS: '2000' } });
  await until(file, () => {
    if (child.process.exitCode !== null) throw new Error(`${file} has ended.`);
    return condition(child.output);
  }).catch((error) => {
    throw new Error(`${error.message}\n${child.output}`);
  });
  return child;
}

/**
 * Posts a ticket, and reports what the worker has made of each copy of its event.
 * @param {string | undefined} title
 */
async function openTicket(title) {
  if (title === undefined) throw new Error(`The title is missing. ${usage}`);
  const [{ inbox }] = await runSql("SELECT to_regclass('inbox') AS inbox");
  if (inbox === null) throw new Error("There is no inbox yet. Run 'outboxify migration inbox --write' and './lab migrate' first.");
  const { Queue } = createRequire(addressFile)('bullmq');
  const queue = new Queue('tickets', { connection: { url: env.REDIS_URL } });
  try {
    // A kill can leave an event both in the outbox and in the queue, which would count as a duplicate.
    await runSql("DELETE FROM outbox WHERE status <> 'sent'");
    await queue.drain();
    await postTicket(title);
    await stop(await runUntil('dist/worker.js', async () => (await queue.getJobCountByTypes('waiting', 'active', 'delayed')) === 0));
  } finally {
    await queue.close();
  }
  const [{ count }] = await runSql('SELECT count(*) FROM notices WHERE title = $1', [title]);
  const [{ sum }] = await runSql('SELECT sum(duplicates) FROM inbox');
  console.log(`Notices for this ticket: ${count}\nDuplicates that the inbox dropped: ${sum ?? 0}`);
}

/** Runs the service for one request, and then until its outbox has no event that waits. */
async function postTicket(title) {
  const server = await runUntil('dist/server.js', (output) => output.includes('listening'));
  const response = await fetch(`http://127.0.0.1:${env.PORT}/tickets`, { method: 'POST', body: JSON.stringify({ title }) });
  if (!response.ok) throw new Error(`POST /tickets: ${response.status}\n${server.output}`);
  console.log(`POST /tickets: ${response.status} ${await response.text()}`);
  await until('Sending the event', async () => (await runSql("SELECT 1 FROM outbox WHERE status <> 'sent'")).length === 0);
  await stop(server);
}

function runSql(statement, values) {
  return query(env.DATABASE_URL, statement, values);
}

const commands = { start: startServers, migrate, open: openTicket, stop: stopServers };

stopChildrenAtEnd();
try {
  const [name, title] = process.argv.slice(2);
  if (!Object.hasOwn(commands, name)) throw new Error(usage);
  if (env === null && !['start', 'stop'].includes(name)) throw new Error("The servers are not running. Run './lab start' first.");
  await commands[name](title);
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
} finally {
  await clear();
}
