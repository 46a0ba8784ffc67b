// `node list-hooks.cjs <folder of a runtime> <library> <database>` prints which methods the runtime has replaced, as JSON.
const { builtinModules, createRequire } = require('node:module');
const path = require('node:path');
const { Duplex } = require('node:stream');

const [folder, library, url] = process.argv.slice(2);
const load = createRequire(path.join(folder, 'package.json'));
const pools = {
  pg: () => new (load('pg').Pool)({ connectionString: url }),
  mysql2: () => load('mysql2').createPool({}),
  Knex: () => load('knex')({ client: 'pg' }),
  Sequelize: () => new (load('sequelize').Sequelize)(url),
  TypeORM: () => new (load('typeorm').DataSource)({ type: 'postgres', url }),
  mongodb: () => new (load('mongodb').MongoClient)('mongodb://127.0.0.1:1'),
};
const valuesOf = (owner) =>
  Reflect.ownKeys(owner).map((key) => [key, Object.getOwnPropertyDescriptor(owner, key)?.value]);

/** For each object: the library that it belongs to, and its members before the runtime was loaded. */
const known = new Map();

function remember(roots, depth, label) {
  const fresh = [...new Set(roots)].filter((each) => Object(each) === each && !known.has(each));
  for (const owner of fresh) known.set(owner, { label, members: new Map(valuesOf(owner)) });
  const below = (owner) => [Object.getPrototypeOf(owner), ...known.get(owner).members.values()];
  if (depth > 0) remember(fresh.flatMap(below), depth - 1, label);
}

function rememberNode() {
  const nowhere = new Duplex({ read() {}, write: (_, __, done) => done() });
  const session = require('node:http2').connect('http://127.0.0.1', { createConnection: () => nowhere });
  const stream = session.request();
  const hidden = [session, stream, ...valuesOf(stream).map(([, value]) => Object(value))].map(Object.getPrototypeOf);
  const modules = builtinModules
    .filter((name) => !/^(?:_|domain|repl|sys|wasi|punycode|node:)/.test(name))
    .map(require);
  remember([globalThis, ...modules, ...hidden], 2, null);
}

function listReplaced() {
  const replaced = {};
  for (const [owner, { label, members }] of known)
    for (const [key, value] of valuesOf(owner)) {
      const before = members.has(key) ? members.get(key) : Object.getPrototypeOf(owner)?.[key];
      if (typeof before !== 'function' || before === value) continue;
      const where = label ?? owner.constructor?.name;
      replaced[where] = [...new Set([...(replaced[where] ?? []), String(key)])].sort();
    }
  return replaced;
}

async function runScopes(pool) {
  const route = { type: 'added', transport: 'bullmq', destinations: ['items'] };
  const place = (id) => load('./scope').dualPublish(route, () => pool.query('INSERT INTO items VALUES ($1)', [id]));
  await place(`${process.pid}`);
  const { captureStackTrace } = Error;
  let stacks = 0;
  Error.captureStackTrace = (...args) => captureStackTrace(...args, (stacks += 1));
  await place(`${process.pid} again`);
  Error.captureStackTrace = captureStackTrace;
  return stacks;
}

/** Prints also which signals have a listener. */
async function runExplicitly(pool) {
  const { outboxEvent, transaction } = load('./outbox-event');
  load('./register-database').registerDatabase(pool);
  load('./recovery/start').startRecovery({ relay: 'none' });
  const event = outboxEvent({ type: 'added', transport: 'call', destinations: ['add'] });
  const publish = () => load('./capture').capture(load('./buses/call').callBus('add'), { add: async () => undefined }).add({});
  await transaction(pool, async (client) => {
    await client.query('INSERT INTO items VALUES ($1)', [`${process.pid}`]);
    await event.store(client, publish);
  });
  await event.send();
  const signals = process.eventNames().filter((name) => /^SIG/.test(String(name)));
  const { rows } = await pool.query('SELECT status FROM outbox');
  process.stdout.write(JSON.stringify({ replaced: listReplaced(), signals, rows }), () => process.exit());
}

async function main() {
  const pool = pools[library]();
  const clients = library === 'pg' ? ['amqplib', 'kafkajs', 'nats'] : [];
  clients.forEach((name) => load(name));
  rememberNode();
  for (const name of [...clients, library]) {
    const files = Object.values(require.cache).filter(({ filename }) =>
      filename.includes(`node_modules/${name.toLowerCase()}`),
    );
    remember(
      files.map(({ exports }) => exports),
      2,
      name,
    );
  }
  remember([pool], 2, library);
  if (process.env.FORM === 'explicit') return runExplicitly(pool);
  load('./skip-duplicates');
  load('./join').joinPool(pool);
  if (library === 'pg') load('./recovery/start').startRecovery({ relay: 'none' });
  const stacks = library === 'pg' ? await runScopes(pool) : 0;
  process.stdout.write(JSON.stringify({ replaced: listReplaced(), stacks }), () => process.exit());
}

main();
