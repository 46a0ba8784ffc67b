// A service in the explicit form, with default settings. It plays one scene, and prints what its broker gets.
const { createRequire } = require('node:module');
const net = require('node:net');
const { inspect } = require('node:util');
const libraries = require('../../oracle/explicit/libraries.cjs');

const given = JSON.parse(process.argv[2]);
const load = createRequire(`${given.folder}/package.json`);
const { outboxEvent, transaction } = load('./outbox-event.js');
const { capture } = load('./capture.js');

const route = { type: 'item.added', transport: 'test', destinations: ['items'] };
const delivery = { destination: 'items', encoding: 'json', headers: { code: given.secret } };
const bus = {
  transport: 'test',
  read: ({ args }, newId) => ({
    messages: [{ id: newId(), payload: JSON.stringify({ code: given.secret }), delivery }],
    args,
    result: Promise.resolve(),
  }),
};
const broker = { send: async () => console.log('sent') };
const publish = () => capture(bus, { send: () => broker.send() }).send();
const die = () => process.kill(process.pid, 'SIGKILL');

async function store(library, id = 'a') {
  const event = outboxEvent(route);
  await transaction(library.db, async (tx) => {
    await library.insert(id, tx);
    await event.store(tx, publish);
  });
  return event;
}

/** Each takes the pool's only connection, and returns a handle on it. */
const checkOut = {
  pg: ({ db }) => db.connect(),
  mysql2: ({ db }) => db.getConnection(),
  typeorm: ({ root }) => root.createQueryRunner().manager,
};

/** Each makes its library log the statements that fail. */
const logErrors = {
  knex: ({ db }) => db.on('query-error', (...all) => console.error(inspect(all, { depth: 5 }))),
  typeorm: ({ root }) => root.setOptions({ logging: ['error'], logger: 'advanced-console' }),
  kysely(library) {
    const { Kysely, PostgresDialect } = load('kysely');
    const log = (event) => event.level === 'error' && console.error(inspect(event, { depth: 5 }));
    library.db = new Kysely({ dialect: new PostgresDialect({ pool: library.root }), log });
  },
};

const scenes = {
  'dies behind its send': async (library) => (await store(library)).send().then(die),
  'dies behind its commit': (library) => store(library).then(die),
  async 'closes without waiting'(library) {
    const event = await store(library);
    Object.assign(load('./pool/pool.js').limits, { patienceMs: 600_000 });
    await new Promise((resolve) => {
      broker.send = () => new Promise((answer) => (resolve(), setTimeout(answer, 50)));
      void event.send();
    });
    await library.close();
    die();
  },
  // Another request takes the pool's only connection between the commit and the send.
  async 'finds the pool busy'(library) {
    // A process's first send waits for recovery's first poll.
    await (await store(library, 'first')).send();
    const event = await store(library);
    const held = await checkOut[given.library](library);
    await held.query('SELECT 1');
    const sending = event.send().then(() => console.log('marked'));
    await new Promise((resolve) => setTimeout(resolve, 300));
    console.log('released');
    await (held.queryRunner ?? held).release();
    await sending.then(die);
  },
  async 'keeps its connection'(library) {
    const held = await checkOut[given.library](library);
    const control = (statement, method) => held.queryRunner?.[method]() ?? held.query(statement);
    const event = outboxEvent(route);
    await control('BEGIN', 'startTransaction');
    await library.insert('a', held);
    await event.store(held, publish);
    await control('COMMIT', 'commitTransaction');
    await event.send().then(die);
  },
  async 'logs its errors'(library) {
    logErrors[given.library]?.(library);
    await (await store(library)).send();
    // An aborted transaction fails even a statement that only passes the row on.
    const event = outboxEvent(route);
    const abort = async (tx) => {
      await library.insert('a', tx).catch(() => undefined);
      await event.store(tx, publish);
    };
    await library.own(abort).catch((error) => console.error(inspect(error, { depth: 5 })));
    die();
  },
  // It makes no query, and never closes its database.
  idles: () => void net.connect(given.port, '127.0.0.1').resume(),
};

void (async () => {
  const library = await libraries[given.library]({ ...given, load });
  load('./register-database.js').registerDatabase(library.root ?? library.db);
  // A busy machine must not end a wait.
  load('./explicit/look-up.js').lookUpLimits.waitMs = 60_000;
  Object.assign(load('./core/sends/wait-for-marks.js').markLimit, { ms: 600_000 });
  Object.assign(load('./core/connection/spare-connection.js').spareLimits, { connectMs: 60_000 });
  load('./recovery/start.js').startRecovery({ relay: 'none' });
  const send = async (_, { payload }) => console.log(`recovered ${payload}`);
  load('./recovery/routes.js').recoverRoute(route, { client: 'test', resender: { send } });
  load('./recover-with.js').recoverWith('test', (use) => use({}));
  await scenes[given.scene](library);
})();
