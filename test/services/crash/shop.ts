// Small services on real servers, and the crash test on them.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:net';
import path from 'node:path';
import { expect, onTestFinished } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { outboxify } from '../../cli/in-process.js';
import { generateClient } from '../../drivers/prisma-client.js';
import { createDatabase } from '../../drivers/server.js';
import { temporaryProject } from '../../project.js';
import { service } from '../service.js';
import { brokers, databases, pendingEvents } from './stacks.js';

/** A name of letters alone, since the report masks what looks like an id. */
export const uniqueName = () => Array.from({ length: 10 }, () => String.fromCharCode(randomInt(97, 123))).join('');

async function findFreePort() {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address();
  await new Promise((resolve) => server.close(resolve));
  return port;
}

/** Serves each function of `handlers.js` under its name. The script calls these in turn. */
export const serverFiles = (names, start = '', around = (call) => call) => ({
  'src/main.js': `const { createServer } = require('node:http');
const { json } = require('node:stream/consumers');
const handlers = require('./handlers');
async function main() {
  ${start}
  createServer(async (request, response) => {
    const { title } = await json(request);
    await ${around('handlers[request.url.slice(1)](title)')};
    response.end();
  }).listen(process.env.PORT, '127.0.0.1');
}
main();`,
  'requests.mjs': `for (const name of ${JSON.stringify(names)})
  await fetch(\`http://127.0.0.1:\${process.env.PORT}/\${name}\`, { method: 'POST', body: '{"title":"a secret title"}' });`,
});

/** Returns null if a server is missing. */
export async function openProject(files, { engine, broker, packages, statements = [], models = undefined }) {
  const needed = [
    engine === 'postgresql' ? 'postgres' : engine,
    broker,
    'newest-libraries',
    ...(models ? ['prisma'] : []),
  ];
  const [server, bus, newest, prisma] = await Promise.all(needed.map(service));
  if ([server, bus, newest, prisma].some((each) => each?.available === false)) return null;
  const dependencies = Object.fromEntries(packages.map((name) => [name, '*']));
  const cwd = temporaryProject({
    ...files,
    'package.json': JSON.stringify({ name: 'shop', private: true, dependencies }),
  });
  const database = await createDatabase(engine, server.url);
  onTestFinished(() => database.drop());
  for (const statement of statements) await database.query(statement);
  const folders = [
    newest.url,
    ...(prisma ? [path.join(prisma.url, 'node_modules')] : []),
    path.resolve('node_modules'),
  ];
  const find = (name) =>
    name === '@prisma/client'
      ? generateClient(prisma.url, engine, models)
      : folders.map((folder) => path.join(folder, name)).find(existsSync);
  const env = {
    DATABASE_URL: database.url,
    BROKER_URL: bus.url,
    PORT: String(await findFreePort()),
    TMPDIR: temporaryProject({}),
  };
  const run = (args, more = {}) => outboxify(args, { cwd, env: { ...env, ...more } });
  const install = () => {
    for (const name of new Set(packages)) {
      const link = path.join(cwd, 'node_modules', name);
      mkdirSync(path.dirname(link), { recursive: true });
      if (!existsSync(link)) symlinkSync(find(name), link, 'junction');
    }
  };
  return {
    cwd,
    env,
    database,
    run,
    read: (file) => readFileSync(path.join(cwd, file), 'utf8'),
    async rewrite(...handlers) {
      const table = engine === 'mongodb' ? [] : ['--tool', 'sql'];
      const rewrites = handlers.map((each) => ['rewrite', ...each.split(' '), '--to', 'dual-publish', '--write']);
      for (const args of [['init', '--force'], ['migration', 'outbox', ...table, '--write'], ...rewrites]) {
        const { code, stdout, stderr } = await run(args);
        expect(code, `${args.join(' ')}\n${stdout}${stderr}`).toBe(0);
      }
      installRuntime(cwd);
    },
    install,
    async crash(flags = [], more = {}) {
      install();
      const start = flags.includes('--start') ? [] : ['--start', 'node src/main.js'];
      const result = await run(['crash', ...start, '--format', 'json', ...flags, '--', 'node', 'requests.mjs'], more);
      return { ...result, report: JSON.parse(result.stdout) };
    },
  };
}

/** Has three handlers: `plain` saves and publishes, `patched` is its twin for the tool, and `manual` has an outbox by hand. */
export function openShop({ orm, driver = 'pg', broker, ids }, { manual = undefined, relay = (text) => text } = {}) {
  const isUuid = ids === 'UUIDs';
  const stack = databases[orm](isUuid, isUuid ? '{ id: randomUUID(), title }' : '{ title }', driver);
  const bus = brokers[broker](uniqueName());
  const { engine, models } = stack;
  const names = ['db', ...(stack.names ?? [])].join(', ');
  const message = 'const message = { orderId: order.id, title, quantity: 1 };';
  const direct = (name) =>
    `async function ${name}(title) {\n${stack.create(null)}\n${message}\n${bus.publish(name)}\n}`;
  const parts = { ...stack, message, publish: bus.publish('manual') };
  const sound = stack.transact(`${stack.create('tx')}\n${message}\n${stack.note}`);
  const start = [stack.ready, bus.ready].filter(Boolean).map((each) => `await ${each};`);
  const files = {
    ...serverFiles(
      ['plain', 'patched', 'manual'],
      `const { db } = require('./db');\nconst { bus } = require('./bus');\n${start.join('\n')}\nrequire('./relay').poll();`,
      stack.around,
    ),
    'src/db.js': `${stack.open}\nmodule.exports = { ${names} };`,
    'src/bus.js': `${bus.open}\nmodule.exports = { bus };`,
    'src/handlers.js': `const { randomUUID } = require('node:crypto');
const { ${names} } = require('./db');
const { bus } = require('./bus');
${direct('plain')}
${direct('patched')}
async function manual(title) {\n${manual?.(parts, sound) ?? sound}\n}
module.exports = { plain, patched, manual };`,
    ...(models && {
      'prisma/schema.prisma': `datasource db {\n  provider = "${engine === 'postgresql' ? engine : 'mysql'}"\n}\n\n${models}`,
    }),
    // It is no part of what the tool sets up, which would find a second pool here.
    'outboxify.json': JSON.stringify({ exclude: ['src/relay.js'] }),
    'src/relay.js': relay(`const { bus } = require('./bus');
${pendingEvents[engine]}
exports.poll = async function poll() {
  for (const { id, payload } of await list()) {
    const message = JSON.parse(payload);
    ${bus.publish('manual')}
    await remove(id);
  }
  setTimeout(poll, 200);
};`),
  };
  const serial = engine === 'postgresql' ? 'serial' : 'integer AUTO_INCREMENT';
  const statements = [
    `CREATE TABLE orders (id ${isUuid ? 'varchar(36)' : serial} PRIMARY KEY, title varchar(64))`,
    `CREATE TABLE pending_events (id ${serial} PRIMARY KEY, payload text)`,
  ];
  const plainDriver = { postgresql: 'pg', mariadb: 'mysql2', mongodb: 'mongodb' }[engine];
  return openProject(files, {
    engine,
    models,
    broker: bus.service,
    packages: [...stack.packages, ...bus.packages, plainDriver],
    statements: engine === 'mongodb' ? [] : statements,
  });
}

/** Returns the verdict of each route. A second copy after a kill behind the publish is allowed, so both read `arrives`. */
export function listVerdicts({ messages }) {
  const toWord = (verdict) => (verdict === 'recovered' || verdict === 'doubled' ? 'arrives' : verdict);
  return messages.map(({ unit, verdict }) => `${unit?.replace('POST /', '')}: ${toWord(verdict)}`).sort();
}

export async function expectThreeVerdicts(stack, skip) {
  const shop = (await openShop(stack)) ?? skip();
  await shop.rewrite('patched');

  const { code, report, stdout, stderr } = await shop.crash();

  expect(listVerdicts(report), stdout + stderr).toEqual(['manual: arrives', 'patched: arrives', 'plain: lost']);
  expect(code).toBe(1);
  expect(report.messages.find(({ unit }) => unit === 'POST /patched').tables).toEqual(['orders', 'outbox']);
  const named = report.messages.flatMap(({ handler, unit }) => (handler ? `${unit} ${handler.name}` : []));
  expect(named, stdout).toEqual(expect.arrayContaining(['POST /plain plain', 'POST /patched patched']));
  expect(stdout + stderr).not.toMatch(/secret|[\da-f]{8}-[\da-f]{4}/);
}
