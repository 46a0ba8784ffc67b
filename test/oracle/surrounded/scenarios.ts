// Draws what surrounds a handler. A `play` returns what it observes, which has to be the same with every form.
import { setTimeout as pause } from 'node:timers/promises';
import { createRandom } from '../grammar.js';
import { listShapes } from './service.js';
import { stacks } from './stacks.js';

const times = (count, make) => Array.from({ length: count }, (_, at) => make(at));
const inserts = (count, prefix = 'item') => times(count, (at) => [`${prefix}${at}`, at]);
const isOn =
  (...engines) =>
  ({ engine }) =>
    engines.includes(engine);
const [isPostgres, isMariadb, isSql] = [isOn('postgresql'), isOn('mariadb'), isOn('postgresql', 'mariadb')];
const inOwnTransaction = ['ownTransaction', 'helperOwnsTransaction', 'publishBeforeRelease'];
const inNewTransaction = ['plain', 'helperWrites', 'publisherReads'];
const publishAfterCommit = [...inNewTransaction, ...inOwnTransaction];
/** Recovery polls every five seconds. */
const waitForPoll = () => pause(6_500);

const crowd = async ({ start }, { poolSize }) => (await start()).request(...inserts(4 * poolSize));
const restart = ({ killAndRestart }) => killAndRestart(['later', 0]);

function addTrigger({ query }, trigger, body) {
  return query(`CREATE FUNCTION react() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN ${body} RETURN NULL; END $$;
    CREATE ${trigger} EXECUTE FUNCTION react()`);
}

function delayRowsBesideWrites(database, seconds) {
  const delay = `IF EXISTS (SELECT FROM items WHERE tx = txid_current()) THEN PERFORM pg_sleep(${seconds}); END IF;`;
  return addTrigger(database, 'TRIGGER react AFTER INSERT ON outbox', delay);
}

/** Resolves when an update of MariaDB has begun, and so waits for the rival's lock. */
function waitForUpdate({ database, until }) {
  const updates = "SELECT 1 FROM information_schema.processlist WHERE db = DATABASE() AND info LIKE 'update%'";
  return until(async () => (await database.query(updates)).length > 0);
}

/** An update locks its row and then a part. The rival locks them in the other order, and wins since it has written more. */
async function loseDeadlock(world, host) {
  await world.database.query(`INSERT INTO parts (id) VALUES ('shared');
    CREATE TRIGGER touch AFTER UPDATE ON items FOR EACH ROW UPDATE parts SET item_id = NEW.id WHERE id = 'shared'`);
  const rival = await world.connectRival();
  await rival(
    `BEGIN; UPDATE parts SET item_id = 'rival'; INSERT INTO parts (id) VALUES ${times(20, (at) => `(${at})`)}`,
  );
  const asking = host.request(['seed', 2]);
  const touches = "SELECT 1 FROM information_schema.processlist WHERE db = DATABASE() AND info LIKE 'UPDATE parts%'";
  await world.until(async () => (await world.database.query(touches)).length > 0);
  await rival("SELECT * FROM items WHERE id = 'seed' FOR UPDATE; ROLLBACK");
  return asking;
}

/** The calls have to end while the operator's transaction is still open. */
const whileOperator = (statement) => async (world) => {
  const host = await world.start();
  const before = await host.request(['before', 0]);
  await world.until(async () => (await world.countUnsent()) === 0);
  const operator = await world.connectRival();
  await operator(statement);
  return [before, await host.request(...inserts(2))];
};

/** A middleware's transaction, in which two calls of the handler run beside other writes. */
const inAmbientTransaction = (lacksOutbox) => ({
  first: 'sequelize',
  fits: (stack) => stack.ambient,
  shapes: inNewTransaction,
  draw: (pick, { ambient }) => ({
    mayLackRows: lacksOutbox,
    caller: `const select = ${ambient.select};
      async function note(id) {
        for (let step = 0; step < 8; step += 1) await select(\`INSERT INTO parts (id) VALUES ('\${id}.\${step}') RETURNING id\`);
      }
      const serve = (id) => ${ambient.begin}(async () => [
        await Promise.all([handle(id, 0), note(id), select('SELECT 1').then(() => handle(id + 'b', 1))]),
        await select("SELECT current_setting('lock_timeout') AS lock_timeout"),
      ]);`,
    async play({ start, dropOutbox }) {
      if (lacksOutbox) await dropOutbox();
      return (await start()).requestInLists([inserts(4)]);
    },
  }),
});

/** A test of the project, which the tool can read. The host stands in for Jest. */
const unitTest = {
  isCallerKnown: true,
  isTest: true,
  mayLackRows: true,
  play: async ({ start }) => (await start({ JEST_WORKER_ID: 1, HAS_PORT: '' })).request(...inserts(2)),
};
const mockMethod = (owner, name) => `jest.spyOn(${owner}, '${name}').mockResolvedValue({});\nconst serve = handle;`;
const mockClient = (exports) =>
  `const resolves = jest.fn().mockResolvedValue({ rows: [] });\njest.mock('./db', () => (${exports}));`;

/**
 * For each kind of surroundings: the stacks that it `fits`, its handlers' `shapes`, and how to `draw` the rest. The first
 * round of seeds takes the stack in `first`, and the first of all other choices.
 * With `mayLackRows`, the manual lets a message go without a row. With `isRace`, the order of the calls decides the rows.
 * With `mayFailCheck`, a caller that is added after the rewrite may be rejected by `check`, and then never runs.
 */
const surroundings = {
  'caller: parallel calls in one request': {
    first: 'mikro-orm 6',
    draw(pick, stack) {
      const drawn = { isCallerKnown: pick(false, true), poolSize: pick(5, 2) };
      const isFlush = pick(false, Boolean(stack.flush));
      // One flush has the writes of all calls. Each has to have committed when its call ends, also if the outbox is slow.
      // Like a subscriber's query, one on a view does not wait for a held write.
      const find = "db.em.fork().execute('SELECT id FROM saved WHERE id = ?', [id])";
      const call = isFlush ? `handle(id, 0).then(() => ${find})` : 'handle(id, 0)';
      return {
        ...drawn,
        writes: [isFlush ? 'flush' : 'insert'],
        mayFailCheck: isFlush,
        caller: `const serve = (...ids) => Promise.all(ids.map((id) => ${call}));`,
        async play({ database, start }) {
          if (isFlush) await database.query('CREATE VIEW saved AS SELECT id FROM items');
          if (isFlush) await delayRowsBesideWrites(database, 0.2);
          return (await start()).requestInLists([times(3, (request) => times(3, (call) => `item${request}${call}`))]);
        },
      };
    },
  },
  'caller: an ambient transaction with parallel branches': inAmbientTransaction(false),
  'caller: an ambient transaction with parallel branches, and no outbox': inAmbientTransaction(true),
  'caller: ambient transactions that have filled the pool': {
    first: 'mikro-orm',
    fits: (stack) => stack.ambient,
    shapes: inNewTransaction,
    draw: (pick, { ambient }) => ({
      poolSize: 2,
      caller: `const wait = () => (${ambient.select})('SELECT 1 FROM pg_sleep(0.3)');
        const serve = (id) => ${ambient.begin}(async () => [await wait(), await handle(id, 0), await wait()]);`,
      async play({ start }) {
        const service = await start();
        return [await service.request(...inserts(2)), await service.request(['later'])];
      },
    }),
  },
  'caller: a retry after a failed commit': {
    first: 'knex',
    fits: isPostgres,
    shapes: ['ownTransaction', 'helperOwnsTransaction', ...inNewTransaction],
    draw: (pick) => ({
      isCallerKnown: pick(false, true),
      caller: `async function serve(id) {
        for (let attempt = 1; ; attempt += 1) {
          try {
            return await inRequest(() => handle(id, attempt));
          } catch (error) {
            if (attempt === 3) throw error;
          }
        }
      }`,
      async play({ database, start }) {
        await database.query('CREATE SEQUENCE commits');
        const atCommit = 'CONSTRAINT TRIGGER react AFTER INSERT ON items INITIALLY DEFERRED FOR EACH ROW';
        await addTrigger(database, atCommit, "IF nextval('commits') % 2 = 1 THEN RAISE serialization_failure; END IF;");
        return (await start()).requestInLists([inserts(3)]);
      },
    }),
  },
  'caller: a copy of the saved document as JSON': {
    first: 'mongoose',
    fits: ({ name }) => name === 'mongoose',
    shapes: inNewTransaction,
    draw: () => ({
      caller: `let saved;
        Item.on('save', (document) => (saved = document));
        const serve = (id) => handle(id, 0).then(() => JSON.parse(JSON.stringify({ ...saved }))._doc._id);`,
      play: async ({ start }) => (await start()).request(['item']),
    }),
  },
  'caller: a wrapper that passes on fewer arguments': {
    first: 'knex',
    shapes: ['helperOwnsTransaction', 'helperWrites'],
    draw: (pick, stack, shape) => ({
      isCallerKnown: pick(true, false),
      mayFailCheck: shape === 'helperWrites',
      mayLackRows: true,
      caller: `function countCalls(target, name) {
          const method = target[name].bind(target);
          target[name] = async (first, second) => ((target.calls += 1), method(first, second));
        }
        countCalls(repository, 'save');
        const serve = handle;`,
      play: crowd,
    }),
  },

  'size: a loop of many events': {
    first: 'pg',
    fits: isPostgres,
    shapes: ['plain', 'ownTransaction', 'helperWrites', 'publishInTransaction'],
    draw: (pick) => ({
      hasLoop: true,
      count: pick(1_000, 300, 2_000),
      async play({ database, start }, { count }) {
        await database.query('CREATE TABLE held (locks bigint)');
        const countLocks = 'INSERT INTO held SELECT count(*) FROM pg_locks WHERE pid = pg_backend_pid();';
        await addTrigger(database, 'TRIGGER react AFTER INSERT ON outbox', countLocks);
        const results = await (await start()).request(['item', count]);
        return { results, tooManyLocks: await database.query('SELECT max(locks) FROM held HAVING max(locks) > 50') };
      },
    }),
  },
  "size: a loop and the time limit of Prisma's transaction": {
    first: 'prisma',
    fits: ({ name }) => name === 'prisma',
    shapes: ['ownTransaction', 'helperOwnsTransaction', 'plain'],
    draw: () => ({
      hasLoop: true,
      options: '{ transactionOptions: { maxWait: 20000, timeout: 20000 } }',
      async play({ database, start }) {
        // Stands for a slow network: one insert for each event would take longer than the limit on any machine.
        await delayRowsBesideWrites(database, 0.05);
        return (await start()).request(['item', 500]);
      },
    }),
  },

  'contention: updates of one row on a busy pool': {
    first: 'knex',
    fits: isPostgres,
    shapes: ['ownTransaction', 'helperOwnsTransaction', 'plain', 'helperWrites'],
    draw: (pick) => ({
      writes: ['update'],
      poolSize: pick(5, 3),
      isRace: true,
      async play({ database, start, readSent, isRewritten }) {
        await database.query('CREATE TABLE commits (position serial, amount integer)');
        // An update goes on only after the one before it was answered, so that the service learns of them in their order.
        const others = `SELECT FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()
          AND state = 'active' AND backend_xid IS NULL AND query ~* 'commit|update' AND wait_event_type IS DISTINCT FROM 'Lock'`;
        const inTurn = `INSERT INTO commits (amount) VALUES (NEW.amount);
          LOOP PERFORM pg_sleep(0.05), pg_stat_clear_snapshot(); EXIT WHEN NOT EXISTS (${others}); END LOOP;`;
        await addTrigger(database, 'TRIGGER react AFTER UPDATE ON items FOR EACH ROW', inTurn);
        const results = await (await start()).request(...times(15, (at) => ['seed', at + 2]));
        const commits = await database.query('SELECT amount FROM commits ORDER BY position');
        const outOfOrder = readSent().filter((message, at) => message !== `seed ${commits[at]?.amount}`);
        // On a busy machine the original loses that order too, which a rewrite need not repeat.
        return { results, sent: readSent().length, outOfOrder: isRewritten ? outOfOrder : [] };
      },
    }),
  },
  'contention: two replicas finish the last two rows': {
    first: 'knex',
    fits: (stack) => isPostgres(stack) && stack.findOpen,
    draw: () => ({
      shape: 'lastOneAnnounces',
      writes: ['update'],
      isRace: true,
      async play({ database, start, readSent, connectRival, until }) {
        await database.query("INSERT INTO items (id) VALUES ('a'), ('b')");
        const [one, other, rival] = await Promise.all([start(), start(), connectRival()]);
        const waiting =
          "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'transactionid'";
        const unannounced = [];
        for (let round = 1; round <= 12; round += 1) {
          // The rival lets both updates go on at one moment.
          await rival("UPDATE items SET amount = 0 WHERE id <> 'seed'");
          await rival('BEGIN; SELECT FROM items FOR UPDATE');
          const asking = Promise.all([one.request(['a', round]), other.request(['b', round])]);
          await until(async () => (await database.query(waiting)).length === 2);
          await rival('COMMIT');
          await asking;
          if (!readSent().some((message) => message.endsWith(` ${round}`))) unannounced.push(round);
        }
        return { unannounced };
      },
    }),
  },
  "contention: two processes that each write and then read the other's row": {
    first: 'pg',
    fits: (stack) => isPostgres(stack) && stack.findParts,
    draw: (pick) => ({
      shape: pick('stopsUnlessTaken', 'commitsAndLooks'),
      writes: ['update'],
      isRace: true,
      async play({ database, start, readSent, connectRival, until }) {
        // The handler's read takes its snapshot, and then waits until the worker has written its row and looked.
        await database.query(`ALTER TABLE parts RENAME TO all_parts;
          CREATE VIEW parts AS SELECT * FROM all_parts WHERE (SELECT pg_advisory_xact_lock_shared(1)) IS NOT NULL`);
        const [host, worker] = await Promise.all([start(), connectRival()]);
        await worker('SELECT pg_advisory_lock(1)');
        const asking = host.request(['seed', 2]);
        const waiting = "SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'";
        await until(async () => (await database.query(waiting)).length === 1);
        await worker("INSERT INTO all_parts (id, item_id) VALUES ('letter', 'seed')");
        const seenByWorker = await worker("SELECT amount FROM items WHERE id = 'seed'");
        await worker('SELECT pg_advisory_unlock(1)');
        return { seenByWorker, results: await asking, sent: readSent() };
      },
    }),
  },
  'contention: inserts and deletes of a few keys': {
    first: 'mysql2',
    fits: isMariadb,
    shapes: ['plain', 'helperWrites'],
    draw: () => ({
      writes: ['insert', 'remove'],
      poolSize: 8,
      isRace: true,
      caller: 'const serve = (id, step) => (step % 2 === 0 ? insert : remove)(id, step);',
      async play({ start, readSent }) {
        const lists = times(8, (client) => times(30, (step) => [`key${(client + (step >> 1)) % 2}`, step]));
        const results = [await (await start()).requestInLists(lists)].flat();
        const failures = results.filter((result) => !result.startsWith('key'));
        const unexpected = failures.filter((failure) => !failure.includes('ER_DUP_ENTRY'));
        return { unannounced: results.length - failures.length - readSent().length, rare: unexpected };
      },
    }),
  },
  'contention: a row that changes under snapshot isolation': {
    first: 'typeorm on MariaDB',
    fits: isMariadb,
    shapes: inNewTransaction,
    draw: () => ({
      writes: ['update'],
      async play(world) {
        const [host, rival] = [await world.start(), await world.connectRival()];
        await rival('BEGIN; UPDATE items SET amount = 5');
        const asking = host.request(['seed', 2]);
        await waitForUpdate(world);
        await rival('COMMIT');
        return asking;
      },
    }),
  },
  'contention: a deadlock and the next call': {
    first: 'mysql2',
    fits: isMariadb,
    shapes: publishAfterCommit,
    draw: () => ({
      writes: ['update'],
      poolSize: 1,
      isRace: true,
      async play(world) {
        const host = await world.start();
        const [victim] = await loseDeadlock(world, host);
        const [[{ amount }], sent] = [await world.database.rows('items'), world.readSent().length];
        // A transaction that the tool adds may run its statement again.
        const isWhole = ['seed 2 1', 'failed: ER_LOCK_DEADLOCK 1 0'].includes(`${victim} ${amount} ${sent}`);
        const next = await host.request(['seed', 3]);
        return { victim: isWhole || [victim, amount, sent], next, sent: world.readSent().slice(sent) };
      },
    }),
  },
  'contention: a full pool': {
    first: 'pg',
    shapes: ['publisherReads', 'publishInTransaction', ...publishAfterCommit],
    draw: (pick) => ({ poolSize: pick(1, 2), play: crowd }),
  },
  "contention: a connection that breaks while others wait for MongoDB's pool": {
    first: 'mongoose',
    fits: isOn('mongodb'),
    shapes: inNewTransaction,
    draw: () => ({
      poolSize: 1,
      async play({ start, openProxy }) {
        const proxy = await openProxy();
        const host = await start({ DATABASE_URL: proxy.url });
        const first = await host.request(['first', 0]);
        proxy.start({ statement: 'insert 1', loses: 'request' });
        return [first, await host.request(...inserts(4))];
      },
    }),
  },

  'options: another shape of results': {
    first: 'sequelize',
    shapes: publishAfterCommit,
    draw: (pick, { resultOptions }) => ({ options: pick(...resultOptions), play: restart }),
  },
  "options: MongoDB's strict Stable API": {
    first: 'mongoose',
    fits: ({ engine }) => engine === 'mongodb',
    shapes: publishAfterCommit,
    draw: () => ({ options: "{ serverApi: { version: '1', strict: true, deprecationErrors: true } }", play: restart }),
  },
  "options: Sequelize's retry": {
    first: 'sequelize on MariaDB',
    fits: ({ name }) => name === 'sequelize on MariaDB',
    shapes: inNewTransaction,
    draw: () => ({
      writes: ['update'],
      options: '{ retry: { match: [/Deadlock/i], max: 3 } }',
      play: async (world) => loseDeadlock(world, await world.start()),
    }),
  },
  'options: a time limit for statements, and a locked outbox': {
    first: 'pg',
    fits: isPostgres,
    draw: (pick) => ({
      mayLackRows: true,
      limit: pick('statement_timeout', 'lock_timeout'),
      async play(world, { limit }) {
        await world.database.query(
          `ALTER DATABASE ${new URL(world.database.url).pathname.slice(1)} SET ${limit} = 1800`,
        );
        return whileOperator('BEGIN; LOCK outbox')(world);
      },
    }),
  },
  "options: pg's own time limit in the address, and a locked row": {
    first: 'knex',
    fits: (stack) => isPostgres(stack) && !/Postgres\.js|mikro-orm/.test(stack.name),
    shapes: inNewTransaction,
    draw: (_, stack) => ({
      // TypeORM's `save` has a transaction, and this fault, of its own.
      writes: [stack.remove ? 'remove' : 'update'],
      poolSize: 1,
      // Without a transaction, the write that has timed out still commits.
      isRace: true,
      caller: `const serve = async (id, amount) => (amount ? handle(id, amount) : (await ${stack.insert(null)}, id));`,
      async play({ database, start, connectRival }) {
        const host = await start({ DATABASE_URL: `${database.url}?query_timeout=3000` });
        const rival = await connectRival();
        await rival('BEGIN; UPDATE items SET amount = 5');
        const [result] = await host.request(['seed', 2]);
        // A ROLLBACK that waits behind the update times out meanwhile.
        await pause(3_500);
        await rival('COMMIT');
        const next = await host.request(['other', 0]);
        return {
          hasFailed: result.startsWith('failed'),
          next,
          saved: await database.query("SELECT id FROM items WHERE id = 'other'"),
        };
      },
    }),
  },

  'versions: the newest major version': {
    first: 'drizzle on Postgres.js',
    fits: ({ from }) => from === undefined,
    shapes: publishAfterCommit,
    draw: () => ({ play: restart }),
  },

  'process: a worker without a port': {
    first: 'pg',
    shapes: ['publishBeforeRelease', ...publishAfterCommit],
    draw: () => ({
      mayLeaveUnsent: true,
      async play({ start }, { poolSize, stack, shape }) {
        // On MySQL, the look-up of a commit waits in vain for a connection that the callers hold, and is then paused.
        const isStarved = isMariadb(stack) && shape === 'publishBeforeRelease';
        const worker = await start({ HAS_PORT: '', MAX_EXPIRIES: isStarved ? 3 : 0 });
        // The first messages of a process wait for recovery's first poll.
        const first = await worker.request(['first', 0]);
        return [first, await worker.requestInLists(times(2 * poolSize, (at) => inserts(8, `item${at}.`)))];
      },
    }),
  },
  'process: a script': {
    first: 'knex',
    draw: (pick) => ({
      count: pick(3, 1, 10),
      mayLeaveUnsent: true,
      async play({ start, countUnsent }, { count }) {
        const script = await start({ HAS_PORT: '' });
        const results = await script.requestInLists([inserts(count)]);
        return {
          results,
          closed: await script.closeDatabase(),
          end: await script.leave(),
          copies: await countUnsent(),
        };
      },
    }),
  },
  'process: a script that never uses its pool': {
    first: 'mysql2',
    fits: ({ names }) => !names.includes('ready'),
    draw: () => ({
      async play({ start }) {
        const script = await start({ HAS_PORT: '' });
        await waitForPoll();
        return script.leave();
      },
    }),
  },
  'process: an idle replica whose library connects lazily': {
    first: 'mikro-orm 6',
    shapes: publishAfterCommit,
    draw: () => ({ play: ({ killAndRestart }) => killAndRestart() }),
  },
  'process: a shutdown that closes the client': {
    first: 'prisma',
    fits: isSql,
    draw: (pick) => ({
      mayLeaveUnsent: true,
      closesPortFirst: pick(false, true),
      async play({ database, start, until }, { stack, closesPortFirst }) {
        // The mark of the last rows then begins after the close.
        if (isPostgres(stack))
          await addTrigger(database, 'TRIGGER react AFTER UPDATE ON outbox', 'PERFORM pg_sleep(0.1);');
        const host = await start();
        // A duplicate key connects the client. Recovery would poll less often if its first poll had to do that.
        const results = [await host.request(['seed', 0]), await host.request(...inserts(3))];
        if (closesPortFirst) await host.closePort();
        await host.closeDatabase();
        const others = isPostgres(stack)
          ? "pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend' AND pid <> pg_backend_pid()"
          : 'information_schema.processlist WHERE db = DATABASE() AND id <> CONNECTION_ID()';
        const isClosed = async () => (await database.query(`SELECT 1 FROM ${others}`)).length === 0;
        const staysClosed = (await until(isClosed)) && (await waitForPoll().then(isClosed));
        return { results, staysClosed, end: await host.leave() };
      },
    }),
  },

  'operator: a missing table': {
    first: 'prisma',
    fits: isSql,
    draw: () => ({
      mayLackRows: true,
      play: (world, scenario) => world.dropOutbox().then(() => crowd(world, scenario)),
    }),
  },
  'operator: a locked table': {
    first: 'sequelize',
    fits: isSql,
    draw: (pick, stack) => ({
      mayLackRows: true,
      play: whileOperator(isPostgres(stack) ? 'BEGIN; LOCK outbox' : 'LOCK TABLES outbox WRITE'),
    }),
  },
  'operator: a lock that ends after the handler has given its insert up': {
    first: 'pg',
    fits: isPostgres,
    draw: () => ({
      shape: 'callInGap',
      poolSize: 9,
      async play({ database, start, connectRival, until, countUnsent }) {
        const [host, operator] = [await start(), await connectRival()];
        const running = `SELECT 1 FROM pg_stat_activity WHERE datname = current_database() AND state = 'active'
          AND query ~ '^INSERT INTO .*outbox'`;
        const waitForInserts = () => until(async () => (await database.query(running)).length === 0);
        const results = [await host.request(['before', 0])];
        await until(async () => (await countUnsent()) === 0);
        await operator('BEGIN; LOCK outbox');
        results.push(await host.request(['sent', 0], ['rejected', 0]), await host.requestInLists([inserts(3)]));
        const hasGivenUp = await waitForInserts();
        await operator('COMMIT');
        return { results, hasGivenUp, hasEnded: await waitForInserts() };
      },
    }),
  },
  'operator: a slow insert, behind which a script closes its pool': {
    first: 'knex',
    fits: isPostgres,
    draw: (pick) => ({
      shape: 'callInGap',
      id: pick('sent', 'rejected'),
      async play({ database, start }, { id }) {
        await addTrigger(database, 'TRIGGER react AFTER INSERT ON outbox', 'PERFORM pg_sleep(5);');
        const script = await start({ HAS_PORT: '' });
        return [await script.request([id, 0]), await script.closeDatabase(), await script.leave()];
      },
    }),
  },
  'operator: an open statement on all rows of the outbox': {
    first: 'mysql2',
    fits: isSql,
    draw: (pick) => {
      const copy =
        'CREATE TABLE archive AS SELECT * FROM outbox LIMIT 0; BEGIN; INSERT INTO archive SELECT * FROM outbox';
      return { mayLackRows: true, play: whileOperator(pick('BEGIN; DELETE FROM outbox', copy)) };
    },
  },
  'operator: a failover that leaves a connection read-only': {
    first: 'mysql2',
    fits: ({ name }) => name === 'mysql2' || name === 'pg',
    shapes: inNewTransaction,
    draw: (pick, { name }) => ({
      poolSize: 1,
      // Recovery may be the first to meet that connection.
      isRace: true,
      caller: `const serve = (id) => id ? handle(id, 0) : db.query('SET SESSION ${name === 'pg' ? 'CHARACTERISTICS AS' : ''} TRANSACTION READ ONLY');`,
      async play({ start }) {
        const host = await start();
        await host.requestInLists([[[''], ['first']]]);
        return host.request(['second']);
      },
    }),
  },
  'operator: a time series collection': {
    first: 'mongoose',
    fits: isOn('mongodb'),
    shapes: inNewTransaction,
    draw: () => ({
      mayLackRows: true,
      async play(world, scenario) {
        const items = world.database.collection('items');
        await items.drop();
        await items.db.createCollection('items', { timeseries: { timeField: 'at' } });
        return crowd(world, scenario);
      },
    }),
  },

  'tests: a mock of the transaction': {
    first: 'knex',
    fits: (stack) => stack.transaction,
    shapes: ['ownTransaction', 'helperOwnsTransaction'],
    draw: (pick, { transaction }) => ({ ...unitTest, caller: mockMethod(...transaction.split('.')) }),
  },
  'tests: a mock of the repository': {
    first: 'pg',
    shapes: ['helperOwnsTransaction', 'helperWrites'],
    draw: () => ({ ...unitTest, caller: mockMethod('repository', 'save') }),
  },
  'tests: a mock of the client': {
    first: 'prisma',
    fits: (stack) => stack.mock,
    shapes: ['plain', 'helperWrites', 'publishInTransaction', ...inOwnTransaction],
    draw: (pick, { mock }) => ({ ...unitTest, prelude: mockClient(mock) }),
  },
};

const names = Object.keys(surroundings);

/** The number of seeds after which each kind of surroundings has had its turn. */
export const ROUND = names.length;

export function drawScenario(seed, name = names[seed % ROUND]) {
  const random = createRandom(seed);
  const pick = (...choices) => choices[seed < ROUND ? 0 : Math.floor(random() * choices.length)];
  const { first, fits = () => true, shapes, draw } = surroundings[name];
  const stack = pick(...stacks.filter((each) => (seed < ROUND ? each.name === first : fits(each))));
  const shape = pick(...(shapes ?? listShapes(stack)).filter((each) => listShapes(stack).includes(each)));
  return { seed, name, stack, shape, writes: ['insert'], poolSize: pick(2, 3, 5), ...draw(pick, stack, shape) };
}

/** A new transaction and the code's own one, on a stack whose handlers have to get each form. */
export const listNewestScenarios = (stack) =>
  ['plain', 'ownTransaction'].map((shape, seed) => ({
    seed,
    name: 'a kill behind the commit',
    stack,
    shape,
    writes: ['insert'],
    poolSize: 2,
    play: restart,
  }));
