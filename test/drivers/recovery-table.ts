import { rmSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { readRelayOptions } from '../../packages/runtime/src/dispatch/relay/read-options.js';
import { RelayMetrics } from '../../packages/runtime/src/telemetry/relay-metrics.js';
import { sendNotes } from '../../src/ops/figures.js';
import { itIsARecoveryStore } from '../runtime/delivery/store-contract.js';
import { joined, placeRuntime } from './runtime.js';
import { createDatabase } from './server.js';

const bus = {
  transport: 'test',
  read: ({ args }, newId) => ({
    messages: [
      {
        id: newId(),
        payload: JSON.stringify({ id: args[0], text: '🙂' }),
        delivery: { destination: 'items', name: args[0], encoding: 'json' },
      },
    ],
    args,
    result: Promise.resolve(),
  }),
};
const route = { type: 'item.added', transport: 'test', destinations: ['items'] };
const [sent, notConfirmed] = ['sent: legacy publish: sent', 'pending: legacy publish: not confirmed'];
const outage = new Error('connect ECONNREFUSED');
const idOf = ({ payload }) => (typeof payload === 'string' ? JSON.parse(payload) : payload).id;

function insertRow(database, engine, { id, type, aggregateId, note, storedAt, availableAt, sentAt, ...same }) {
  const toTime = (time) => (time === null ? null : new Date(time));
  const fields = { ...same, aggregate_type: type, aggregate_id: aggregateId, message_type: type, last_error: note };
  const row = { ...fields, occurred_at: toTime(storedAt), available_at: toTime(availableAt), sent_at: toTime(sentAt) };
  if (engine === 'mongodb') return database.collection('outbox').insertOne({ _id: id, ...row });
  const isPostgres = engine === 'postgresql';
  const toText = (value) => (value instanceof Date ? value.toISOString().replace(/Z$/, isPostgres ? 'Z' : '') : value);
  const values = Object.values(row).map((value) =>
    value === null ? 'NULL' : `'${String(toText(value)).replaceAll("'", "''")}'`,
  );
  const key = isPostgres ? `'${id}'` : `UNHEX('${id.replaceAll('-', '')}')`;
  return database.query(`INSERT INTO outbox (id, ${Object.keys(row).join()}) VALUES (${key}, ${values.join()})`);
}

/** The name of its consumer is its age. */
function insertRecord(database, engine, days) {
  const [id, at] = ['1'.repeat(32), new Date(Date.now() - days * 86_400_000)];
  if (engine === 'mongodb')
    return database.collection('inbox').insertOne({ event_id: id, consumer: String(days), processed_at: at });
  const values = `${engine === 'postgresql' ? `'${id}'` : `UNHEX('${id}')`}, '${days}', '${at.toISOString().slice(0, 19)}'`;
  return database.query(`INSERT INTO inbox (event_id, consumer, processed_at) VALUES (${values})`);
}

/** Opens a transaction in whichever way the stack can, and returns the function that ends it. */
async function occupyConnection(queries) {
  if (queries.begin !== undefined) return (await queries.begin()).rollBack;
  let end;
  const running = queries.transaction(() => new Promise((resolve) => (end = resolve)));
  await vi.waitFor(() => expect(end).toBeDefined(), 30_000);
  return () => {
    end();
    return running;
  };
}

/** The tests that recovery has to pass on every data layer. Each pool has one connection. */
export function describeRecovery(stack, engine, server) {
  describe.skipIf(!server.available)(`recovery with ${stack.name} on ${engine}`, { timeout: 60_000 }, () => {
    let runtime, database, queries, recoverOnce, resent, onResend, warn;
    // The separate relay has one set of statements for each database.
    const hasRelay = ['pg', 'mysql2', 'mongodb'].includes(stack.orm);
    const start = (options) => (recoverOnce = runtime.load('./recovery/start.js').startRecovery(options));
    /** The recovery of another process, whose timers are this many times as fast. By default, a busy machine ends no wait. */
    const loop = (speed = 0.01, own = {}) => {
      const { processHost } = runtime.load('./dispatch/recovery/host.js');
      const after = (delayMs, ...rest) => processHost.clock.after(delayMs / speed, ...rest);
      const host = { ...processHost, clock: { ...processHost.clock, after }, ...own };
      return new (runtime.load('./recovery/loop.js').RecoveryLoop)({ relay: 'none' }, host);
    };
    const handle = (id, send, { method = 'send', ...options } = {}) =>
      runtime
        .withOutbox({ stage: 'dual-publish', events: [route], quiet: true, idleMs: Infinity, ...options }, async () => {
          await queries.insert(id);
          await runtime.capture(bus, { [method]: send })[method](id);
        })
        .catch(() => undefined);
    const [succeed, fail] = [async () => undefined, () => Promise.reject(outage)];
    const rows = async () => {
      await runtime.flushSendNotes();
      return Object.fromEntries((await database.rows('outbox')).map((row) => [idOf(row), row]));
    };
    const states = async () =>
      Object.fromEntries(Object.entries(await rows()).map(([id, row]) => [id, `${row.status}: ${row.last_error}`]));
    /** Moves every time in the outbox into the past. */
    const wait = async (seconds) => {
      await runtime.flushSendNotes();
      const columns = ['occurred_at', 'available_at', 'sent_at'];
      if (engine !== 'mongodb')
        return database.query(
          `UPDATE outbox SET ${columns.map((name) => `${name} = ${name} - INTERVAL '${seconds}' SECOND`).join(', ')}`,
        );
      const earlier = columns.map((name) => [name, { $subtract: [`$${name}`, seconds * 1_000] }]);
      return database.collection('outbox').updateMany({}, [{ $set: Object.fromEntries(earlier) }]);
    };

    beforeAll(async () => {
      runtime = joined(placeRuntime(stack.orm, engine, stack.tool, stack.hasPostgresJs, stack.hasOldTypeorm, hasRelay));
      database = await createDatabase(engine, server.url);
      start({ relay: 'none' });
      queries = await stack.connect(runtime, database);
      // The test's own clock decides when a row is due, however slow the machine is.
      vi.stubEnv('OUTBOX_RECOVERY_GRACE_MS', '3600000');
      const name = `${stack.name} ${engine}`;
      const send = async (_, message) => {
        await onResend(idOf(message));
        if (message.payload.includes('🙂')) resent.push(idOf(message));
      };
      runtime.load('./recovery/routes.js').recoverRoute(route, { client: name, resender: { send } });
      runtime.load('./recover-with.js').recoverWith(name, (use) => use({}));
    });
    afterAll(async () => {
      vi.unstubAllEnvs();
      await queries?.close();
      await database.drop();
      rmSync(runtime.folder, { recursive: true });
    });
    beforeEach(async () => {
      [resent, onResend] = [[], succeed];
      warn = vi.spyOn(console, 'warn').mockImplementation(succeed);
      vi.spyOn(console, 'error').mockImplementation(succeed);
      start({ relay: 'none' });
      await database.reset();
    });
    afterEach(() => vi.restoreAllMocks());

    itIsARecoveryStore(() => ({ store: loop().openStore(), insert: (row) => insertRow(database, engine, row) }));

    it('closes the row of a send that succeeds, and sends the others once, after the grace period', async () => {
      await handle('up', succeed);
      await handle('failed', fail);
      await handle('down', fail, { quiet: false });
      await handle('mute', () => true, { method: 'produce' });
      const mute = 'sent: legacy publish: cannot be confirmed';
      expect(await states()).toEqual({ up: sent, failed: notConfirmed, down: notConfirmed, mute });
      expect(await recoverOnce()).toBe(0);
      await wait(3_700);
      const [one, other] = await Promise.all([recoverOnce(), loop().runOnce()]);
      expect([one + other, resent.toSorted()]).toEqual([2, ['down', 'failed']]);
      expect(await states()).toEqual({ up: sent, failed: 'sent: recovered', down: 'sent: recovered', mute });
      expect(warn.mock.calls.filter(([text]) => text.includes("recovered 'item.added'"))).toHaveLength(2);
    });

    it('leaves a row alone while its client holds the send', async () => {
      let deliver;
      const handling = handle('held', () => new Promise((resolve) => (deliver = resolve)));
      await vi.waitFor(() => expect(deliver).toBeDefined(), 30_000);
      await handle('down', fail);
      await wait(3_700);
      const heart = loop();
      await heart.beat();
      await heart.beat();
      await recoverOnce();
      deliver();
      await handling;
      expect([resent, await states()]).toEqual([['down'], { held: sent, down: 'sent: recovered' }]);
    });

    // The pools of Prisma, Postgres.js and MongoDB open no extra connection.
    const hasExtra = stack.orm !== 'prisma' && stack.hasPostgresJs !== true && engine !== 'mongodb';
    it.runIf(hasExtra)('renews a row while its note waits for the busy pool', async () => {
      let deliver;
      const handling = handle('sent', () => new Promise((resolve) => (deliver = resolve)));
      await vi.waitFor(() => expect(deliver).toBeDefined(), 30_000);
      await wait(3_700);
      const [before] = await database.rows('outbox');
      const release = await occupyConnection(queries);
      deliver();
      await handling;
      vi.stubEnv('OUTBOX_RECOVERY_GRACE_MS', '100');
      const heart = loop();
      const beating = heart.beat().then(() => heart.beat());
      try {
        const isRenewed = async () => (await database.rows('outbox'))[0].available_at > before.available_at;
        await vi.waitUntil(isRenewed, 30_000);
      } finally {
        vi.stubEnv('OUTBOX_RECOVERY_GRACE_MS', '3600000');
        await release();
      }
      await beating;
      expect(await states()).toEqual({ sent });
    });

    it('says that a client holds a recovered send, and that it has none for a route', async () => {
      let deliver;
      onResend = () => new Promise((resolve) => (deliver = resolve));
      const { recoverRoute, recoveredRoutes } = runtime.load('./recovery/routes.js');
      recoverRoute({ ...route, type: 'item.lost' }, { client: 'nobody', resender: {} });
      await handle('held', fail);
      await wait(3_700);
      const recovering = loop(100).runOnce();
      await vi.waitFor(
        () => expect(deliver && String(warn.mock.calls)).toContain('its client has not answered'),
        30_000,
      );
      recoveredRoutes.delete('item.lost');
      deliver();
      expect(await recovering).toBe(1);
      expect(String(warn.mock.calls)).toContain("recoverWith('nobody')");
    });

    it('counts no attempt in an outage, logs it once, and gives up a message that is rejected', async () => {
      await handle('a', fail);
      onResend = fail;
      const other = loop();
      for (let round = 0; round < 2; round += 1) await wait(3_700).then(() => other.runOnce());
      expect((await rows()).a).toMatchObject({ status: 'pending', attempts: 0 });
      expect(warn.mock.calls.filter(([text]) => text.includes('ECONNREFUSED'))).toHaveLength(1);
      onResend = () => Promise.reject(new Error("It's too large."));
      vi.stubEnv('OUTBOX_MAX_ATTEMPTS', '2');
      await wait(3_700).then(() => loop().runOnce());
      expect(await states()).toEqual({ a: `${notConfirmed}; It's too large.` });
      await wait(3_700).then(() => loop().runOnce());
      expect((await rows()).a).toMatchObject({ status: 'failed', attempts: 2 });
      vi.stubEnv('OUTBOX_MAX_ATTEMPTS', '');
    });

    it('gives up a row that is older than a day, and sends it after a retry', async () => {
      await handle('old', fail);
      await wait(25 * 3_600);
      expect(await recoverOnce()).toBe(0);
      expect((await states()).old).toMatch(
        /^failed: legacy publish: not confirmed; it is older than 24 hours.*ops retry/,
      );
      const retried = { status: 'pending', last_error: sendNotes.retried };
      if (engine === 'mongodb') await database.collection('outbox').updateMany({}, { $set: retried });
      else await database.query(`UPDATE outbox SET status = 'pending', last_error = '${sendNotes.retried}'`);
      await wait(3_700);
      expect([await recoverOnce(), resent]).toEqual([1, ['old']]);
    });

    it('removes the message of each row that it marks, and does not send such a row again', async () => {
      vi.stubEnv('OUTBOX_CLEAR_SENT', undefined);
      onTestFinished(() => void vi.stubEnv('OUTBOX_CLEAR_SENT', 'off'));
      start({ relay: 'inside', repeat: ['item.added#listed'] });
      for (const id of ['up', 'listed']) await handle(id, succeed);
      await handle('down', fail);
      expect(Object.keys(await rows()).toSorted()).toEqual(['down', 'listed', 'undefined']);
      await wait(3_700).then(recoverOnce);
      expect(JSON.stringify(await database.rows('outbox'))).not.toMatch(/🙂|destination/);

      const retried = { status: 'pending', last_error: sendNotes.retried, sent_at: null };
      if (engine === 'mongodb') await database.collection('outbox').updateMany({}, { $set: retried });
      else
        await database.query(
          `UPDATE outbox SET status = 'pending', sent_at = NULL, last_error = '${sendNotes.retried}'`,
        );
      await wait(3_700);

      expect([await recoverOnce(), resent.toSorted()]).toEqual([0, ['down', 'listed']]);
      const refused = { status: 'failed', last_error: expect.stringContaining('its message was removed') };
      expect(await database.rows('outbox')).toMatchObject([refused, refused, refused]);
    });

    describe("with 'recover'", () => {
      const waiting = `${notConfirmed}; waits for 'items' on test via ${stack.name} ${engine}`;
      let direct;
      const deliver = async (id) => void direct.push(id);
      const request = (id, send, options) =>
        runtime
          .withOutbox({ stage: 'dual-publish', events: [route], quiet: true, recover: true, ...options }, async () => {
            await queries.insert(id);
            await runtime.capture(bus, { send }).send(id);
          })
          .then(
            () => 'done',
            (error) => error.message,
          );
      let own;
      beforeEach(() => {
        direct = [];
        const { findBacklog } = runtime.load('./recovery/backlog.js');
        // Recovery does not run in tests. This one only watches, and leaves the rows to other processes.
        own = loop(1, { isOn: () => false, hasServer: () => true, hasOtherWork: () => true });
        runtime.load('./under-way.js').recovery.hooks.findBacklog = (given) =>
          findBacklog(given, { loop: own, apart: (work) => work() });
      });
      afterEach(() => void (own.host.openStore = () => null));
      /** Resolves once this process has seen what has become of the backlog. */
      const isReleased = () =>
        vi.waitUntil(() => own.findLane(waiting.replace('pending: ', ''))?.hold.isBlocked() !== true, 30_000);

      it('fails no request in an outage, and sends the backlog in order, at once, by one process', async () => {
        const quiet = { idleMs: Infinity };
        const outcomes = [await request('a', fail, quiet), await request('b', deliver, quiet)];
        outcomes.push(await request('c', deliver, quiet));
        expect([outcomes, direct]).toEqual([['done', 'done', 'done'], []]);
        expect(await states()).toEqual({ a: waiting, b: waiting, c: waiting });
        let resume;
        onResend = (id) => id === 'a' && new Promise((resolve) => (resume = resolve));
        const first = loop().runOnce();
        await vi.waitFor(() => expect(resume).toBeDefined(), 30_000);
        await request('d', deliver, quiet);
        expect(await loop().runOnce()).toBe(0);
        resume();
        expect([await first, resent, direct]).toEqual([4, ['a', 'b', 'c', 'd'], []]);
        await isReleased();
        await request('e', deliver, quiet);
        expect(direct).toEqual(['e']);
      });

      it('sends an event whose error it has hidden, whatever its age', async () => {
        expect(await request('old', fail, { idleMs: Infinity })).toBe('done');
        await wait(60 * 3_600);
        expect([await loop().runOnce(), resent]).toEqual([1, ['old']]);
      });

      it.each([true, false])('gives the code any other error, and then no event follows (quiet: %s)', async (quiet) => {
        const options = { quiet, idleMs: Infinity };
        expect(await request('large', () => Promise.reject(new Error('too large')), options)).toBe('too large');
        await vi.waitFor(async () => expect(await states()).toEqual({}), 30_000);
        expect(await request('down', fail, options)).toBe('done');
        await vi.waitFor(async () => expect(await states()).toEqual({ down: waiting }), 30_000);
        start({ relay: 'none' });
        expect(await request('in a test', fail, options)).toBe(outage.message);
        await vi.waitFor(async () => expect(await states()).toEqual({ down: waiting }), 30_000);
      });

      it.runIf(hasRelay).each([true, false])(
        'waits for a silent client, whose message nobody repeats (quiet: %s)',
        async (quiet) => {
          own = loop(20, { isOn: () => false, hasServer: () => true, hasOtherWork: () => true });
          let answer;
          const requested = request('a', () => new Promise((resolve) => (answer = resolve)), {
            quiet,
            idleMs: Infinity,
          });
          await expect.poll(() => warn.mock.calls.join(), { timeout: 30_000 }).toContain('its client has not answered');
          expect(await loop().runOnce()).toBe(0);
          expect(await states()).toEqual({ a: notConfirmed });
          expect(await Promise.race([requested, Promise.resolve('waiting')])).toBe('waiting');
          answer();
          expect(await requested).toBe('done');
          await expect.poll(states, { timeout: 30_000 }).toEqual({ a: sent });
        },
      );

      it.runIf(hasRelay)('gives an answer with a failed entry the outcome of an error', async () => {
        const list = (ErrorCode) => async () => ({ FailedEntryCount: 1, Entries: [{ ErrorCode }] });
        await request('malformed', list('MalformedDetail'), { idleMs: Infinity });
        await request('undone', list('InternalFailure'), { idleMs: Infinity, recover: false, withdraw: true });
        await request('throttled', list('ThrottlingException'), { idleMs: Infinity });
        await expect.poll(states, { timeout: 30_000 }).toEqual({ throttled: waiting });
      });

      it('holds nothing behind a backlog that no recovery works on, or behind a rejected row', async () => {
        const quiet = { idleMs: Infinity };
        await request('a', fail, quiet);
        await wait(3_700).then(isReleased);
        await request('b', deliver, quiet);
        onResend = () => Promise.reject(new Error("It's too large."));
        await loop().runOnce();
        await request('c', deliver, quiet);
        expect(direct).toEqual(['b', 'c']);
      });
    });

    it.runIf(stack.orm === 'pg')(
      'repeats no stored call that has succeeded, although its route is listed',
      async () => {
        const options = { storedCall: {} };
        const withOptions = (each) => ({ ...each, delivery: { ...each.delivery, options } });
        const { read } = bus;
        start({ relay: 'process', repeat: [route.type] });
        await handle('message', succeed);
        vi.spyOn(bus, 'read').mockImplementation((...args) => {
          const found = read(...args);
          return { ...found, messages: found.messages.map(withOptions) };
        });
        await handle('call', succeed);
        await handle('unsent', fail);
        expect(await states()).toEqual({
          message: expect.stringMatching(/^pending/),
          call: sent,
          unsent: notConfirmed,
        });
      },
    );

    it('purges the inbox only if it is told to, also in a process without a route', async () => {
      for (const days of [8, 29, 31]) await insertRecord(database, engine, days);
      const listKept = async () => (await database.rows('inbox')).map(({ consumer }) => Number(String(consumer)));
      const findOldest = async (inboxDays, messageDays, retryDays) => {
        vi.stubEnv('INBOX_MESSAGE_DAYS', messageDays);
        vi.stubEnv('INBOX_RETRY_DAYS', retryDays);
        const subscriber = loop(1, { routes: new Map(), hasOtherWork: () => true });
        subscriber.options = { relay: 'none', inboxDays };
        await subscriber.tick();
        return Math.max(...(await listKept()));
      };
      expect([await findOldest(undefined, '7', '2'), await findOldest(30, '90'), await findOldest(0)]).toEqual([
        31, 31, 31,
      ]);
      expect(String(warn.mock.calls)).toContain('INBOX_RETRY_DAYS is not set');
      expect([await findOldest(30), await findOldest(30, '7', '2')]).toEqual([29, 8]);
    });

    it('closes rows that were only noted, leaves those without a note, and purges old ones', async () => {
      await handle('old', succeed);
      await wait(15 * 86_400);
      start({ relay: 'process' });
      await handle('noted', succeed);
      await handle('only', succeed, { stage: 'outbox-only' });
      expect(await states()).toMatchObject({ noted: 'pending: legacy publish: sent' });
      await wait(3_700).then(start({ relay: 'none' }));
      expect([resent, await states()]).toEqual([[], { noted: sent, only: 'pending: null' }]);
    });

    it('sends every row at once as the relay inside, but not before a cut-over that it needs', async () => {
      start({ relay: 'inside', needsCutOver: true });
      await handle('noted', succeed);
      await handle('only', succeed, { stage: 'outbox-only' });
      await wait(1);
      expect(await recoverOnce()).toBe(0);
      expect(await start({ relay: 'inside' })()).toBe(2);
      expect([resent, await states()]).toEqual([['noted', 'only'], { noted: 'sent: null', only: 'sent: null' }]);
      await handle('before', succeed, { stage: 'outbox-only' });
      await wait(7_200);
      await handle('after', succeed, { stage: 'outbox-only' });
      for (const instant of ['yesterday', new Date(Date.now() - 3_600_000).toISOString()]) {
        vi.stubEnv('OUTBOX_CUT_OVER_AT', instant);
        await wait(1).then(start({ relay: 'inside', needsCutOver: true }));
        expect(resent.slice(2)).toEqual(instant === 'yesterday' ? [] : ['after']);
      }
      vi.stubEnv('OUTBOX_CUT_OVER_AT', '');
    });

    /** Leaves a row of each kind, under a relay that repeats the job 'listed'. */
    async function storeEachKind(relay) {
      start({ relay });
      await handle('noted', succeed);
      await runtime.flushSendNotes();
      start({ relay, repeat: ['item.added#listed', 'other'] });
      await handle('up', succeed);
      await handle('listed', succeed);
      await handle('down', fail);
      await handle('only', succeed, { stage: 'outbox-only' });
      await wait(1);
    }
    const relayed = { noted: sent, up: sent, listed: 'sent: null', down: notConfirmed, only: 'sent: null' };

    it('repeats only the listed job as the relay inside, and recovers after the grace period', async () => {
      await storeEachKind('inside');
      onResend = fail;
      expect(await recoverOnce()).toBe(0);
      onResend = succeed;
      await wait(10);
      await Promise.all([recoverOnce(), recoverOnce()]);
      expect([resent.toSorted(), await states()]).toEqual([['listed', 'only'], relayed]);
      await wait(3_700).then(recoverOnce);
      expect([resent.slice(2), await states()]).toEqual([['down'], { ...relayed, down: 'sent: recovered' }]);
    });

    it.runIf(hasRelay).each(['none', 'aggregate'])(
      'a separate relay does the same, with the order %s',
      async (order) => {
        await storeEachKind('process');
        const unrecovered = { ...route, type: 'item.produced' };
        await handle('mute', () => true, { method: 'produce', events: [unrecovered] });
        const opened = await runtime.load('./relay/open-database.js').openDatabase(database.url);
        const { ordering } = runtime.load('./relay/in-order.js');
        const env = { ...process.env, OUTBOX_ORDER: order, OUTBOX_IDLE_MAX_MS: '20' };
        const publishCaptured = async (_, message) => void resent.push(idOf(message));
        const relay = new (runtime.load('./relay/relay.js').Relay)({
          database: opened.database,
          routes: {},
          capturedRoutes: [route, unrecovered],
          publishers: [{ brokerOfCaptured: () => 'test', publishCaptured }],
          options: readRelayOptions(env, { ordering, needsCutOver: false, repeat: 'on-request' }),
          metrics: new RelayMetrics(),
          log: () => undefined,
        });
        void relay.start();
        onTestFinished(() => relay.stop().then(opened.close));
        await expect.poll(states, { timeout: 30_000 }).toEqual({ ...relayed, mute: 'sent: null' });
        await wait(3_700);
        await expect.poll(states, { timeout: 30_000 }).toMatchObject({ down: 'sent: null' });
        expect(resent).toEqual(['listed', 'only', 'mute', 'down']);
      },
    );

    it('writes a waiting note before the pool closes, and then stops', async () => {
      let deliver;
      const handling = handle('last', () => new Promise((resolve) => (deliver = resolve)));
      await vi.waitFor(() => expect(deliver).toBeDefined(), 30_000);
      runtime.limits.patienceMs = 50_000;
      // This query has the only connection.
      const counting = queries.count().catch(succeed);
      deliver();
      await handling;
      await Promise.all([counting, queries.close()]);
      queries = null;
      expect(await states()).toEqual({ last: sent });
      await expect(recoverOnce()).rejects.toThrow('has no database');
    });
  });
}
