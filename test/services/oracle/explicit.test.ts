import { fork } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { generateClient } from '../../drivers/prisma-client.js';
import { placeExplicitRuntime } from '../../drivers/runtime.js';
import { connect, createDatabase } from '../../drivers/server.js';
import {
  drawPrograms,
  drawProgramsWithWork,
  isUndecidable,
  plainProgram,
  withoutOutage,
} from '../../oracle/explicit/programs.js';
import { createProxy, listBreaks } from '../../oracle/proxy.js';
import { isLong, repetitions } from '../../repetitions.js';
import { service } from '../service.js';

const names = ['postgres', 'mariadb', 'mysql', 'mongodb', 'prisma'] as const;
const [postgresql, mariadb, mysql, mongodb, prisma] = await Promise.all(names.map(service));
const servers = { postgresql, mariadb, mysql, mongodb };
const [first, last] = (process.env['OUTBOXIFY_TEST_SEEDS'] ?? (isLong() ? '2-12' : '0-2')).split('-').map(Number);

const onPostgresJs = { hasPostgresJs: true };
const orms = [
  ['knex'],
  ['kysely'],
  ['drizzle'],
  ['typeorm'],
  ['sequelize'],
  ['prisma'],
  ['mikro-orm', { tool: 'mikro-orm-6' }],
];
const on = (engine, ...list) => list.map(([library, more]) => ({ library, engine, orm: library, ...more }));
const stacks = [
  ...on('postgresql', ['pg'], ['postgres.js', { orm: 'pg', ...onPostgresJs }], ['objection', { orm: 'knex' }], ...orms),
  ...on('mariadb', ['mysql2'], ['sequelize']),
  ...on('mongodb', ['mongodb', { tool: 'mongodb-7' }], ['mongoose', { tool: 'mongodb-6' }]),
  ...repetitions(
    ...on('postgresql', ['kysely', onPostgresJs], ['drizzle', onPostgresJs]),
    ...on('postgresql', ...['mikro-orm-5', 'mikro-orm-7'].map((tool) => ['mikro-orm', { tool }])),
    ...on('postgresql', ...['typeorm-0.2', 'typeorm-1'].map((version) => ['typeorm', { version }])),
    ...on('mariadb', ...orms.filter(([library]) => library !== 'sequelize' && library !== 'mikro-orm')),
    ...on('mysql', ['mysql2']),
    ...on('mongodb', ['mongodb', { tool: 'mongodb-6' }], ['mongoose', { tool: 'mongodb-7' }]),
  ),
];

/** Whether the original code ends its process if a connection breaks. With Kysely on Postgres.js, any query does. */
function endsProcess({ library, engine, hasPostgresJs = false }, form) {
  if (library === 'kysely') return hasPostgresJs;
  return form === 'own' && (hasPostgresJs || (library === 'drizzle' && engine === 'postgresql'));
}

/** Starts the service. `delivered` gets each message that reaches the broker, and fails one whose write is not committed. */
async function startHost(settings, database, delivered, variables = {}) {
  const env = { OUTBOX_RECOVERY_GRACE_MS: '3600000', ...variables };
  const child = fork('test/oracle/explicit/host.cjs', [JSON.stringify(settings)], { env, execArgv: [], silent: true });
  let log = '';
  child.stderr.on('data', (text) => (log += text));
  const exit = once(child, 'exit');
  const askers = [];
  /** A step called `slow` lasts as long as this function. */
  const slow = { work: async (): Promise<unknown> => undefined };
  child.on('message', async ({ call, name, value, question }) => {
    if (call === undefined) return askers[question](value);
    const at = delivered.push(name) - 1;
    const isCommitted = (await database.rows('items')).some(({ id }) => id === name.split('/')[0]);
    if (!isCommitted) delivered[at] = `${name} before its commit`;
    if (name.endsWith('/slow')) await slow.work();
    child.send({ answer: call });
  });
  const ask = (message) =>
    new Promise((resolve, reject) => {
      const question = askers.push(resolve) - 1;
      void exit.then(([code, signal]) => reject(new Error(`The service has ended (${signal ?? code}): ${log}`)));
      if (message !== null) child.send({ ...message, question });
    });
  await ask(null);
  return { ask, slow, exit, stop: () => (child.kill(), exit), log: () => log };
}

const nameOf = ({ library, tool, version, hasPostgresJs, engine }) =>
  `${tool ?? version ?? ''} ${library}${hasPostgresJs ? ' with Postgres.js' : ''} on ${engine}`.trim();

describe.for(stacks.map((stack) => [nameOf(stack), stack]))('the explicit form: %s', ([, stack]) => {
  const { engine } = stack;
  const isHere = servers[engine].available && (stack.library !== 'prisma' || prisma.available);
  const test = it.skipIf(!isHere);
  const delivered = [];
  let database, proxy, folder, host, settings;

  const restart = async () => (host = await startHost(settings, database, delivered));
  const items = async () => (await database.rows('items')).map(({ id }) => id).filter((id) => id !== 'seed');
  const reset = () => ((delivered.length = 0), database.reset());
  async function passGracePeriod() {
    const past = new Date(Date.now() - 7_200_000);
    if (engine === 'mongodb') await database.collection('outbox').updateMany({}, { $set: { available_at: past } });
    else await database.query("UPDATE outbox SET available_at = available_at - INTERVAL '2' HOUR");
  }
  async function countOverdue() {
    const before = new Date(Date.now() - 3_600_000);
    if (engine === 'mongodb') return database.collection('outbox').countDocuments({ available_at: { $lt: before } });
    return (await database.query("SELECT id FROM outbox WHERE available_at < now() - INTERVAL '1' HOUR")).length;
  }
  async function recover() {
    await passGracePeriod();
    // A pool may notice its broken connection only now, and the service's own recovery may be sending a backlog.
    const hasPending = async () => (await database.rows('outbox')).some(({ status }) => status === 'pending');
    let outcome = await host.ask({ command: 'recover' });
    for (let left = 100; left > 0 && ('error' in outcome || (await hasPending())); left -= 1)
      outcome = await pause(100).then(() => host.ask({ command: 'recover' }));
    expect(outcome).toEqual({ result: expect.any(Number) });
  }
  async function observe(programs, isExplicit, under = (run) => run(), settings = {}) {
    await reset();
    const outcomes = await under(() => host.ask({ command: 'run', programs, isExplicit, ...settings }));
    if (programs.some(({ between }) => between)) expect(await host.ask({ command: 'release' })).toBe(0);
    if (isExplicit) await recover();
    const saved = await items();
    return programs.map(({ id }, at) => ({
      ...outcomes[at],
      isSaved: saved.includes(id),
      delivered: delivered.filter((name) => name.startsWith(`${id}/`)),
    }));
  }

  beforeAll(async () => {
    if (!isHere) return;
    database = await createDatabase(engine, servers[engine].url);
    proxy = await createProxy(database);
    folder = placeExplicitRuntime(stack.orm, engine, { ...stack, hasOldTypeorm: stack.version === 'typeorm-0.2' });
    const client = stack.library === 'prisma' && { folder: prisma.url, client: generateClient(prisma.url, engine) };
    settings = { ...stack, folder, url: proxy.url, prisma: client };
    await restart();
    return async () => {
      await host.stop();
      proxy.close();
      await database.drop();
      rmSync(folder, { recursive: true });
    };
  });
  beforeEach(() => (isHere ? reset().then(() => void proxy.start(null)) : undefined));

  const draws = { '': drawPrograms, ', with work before the send': drawProgramsWithWork };
  test.for(Object.keys(draws))(
    'does what the original does, for handlers that run at once on a pool of one%s',
    async (kind) => {
      for (let seed = first; seed < last; seed += 1) {
        const programs = draws[kind](seed * stacks.length + stacks.indexOf(stack)).filter(
          (each) => !isUndecidable(each, engine),
        );
        const original = await observe(programs.map(withoutOutage), false);
        const withoutResult = (each, at) =>
          'result' in each && programs[at].messages.includes('outage') ? { ...each, result: 'any' } : each;
        const label = (each, at) => ({ program: programs[at], ...withoutResult(each, at) });
        for (const insertsAtCommit of [true, false]) {
          expect((await observe(programs, true, undefined, { insertsAtCommit })).map(label)).toEqual(
            original.map(label),
          );
          expect((await database.rows('outbox')).filter(({ status }) => status !== 'sent')).toEqual([]);
        }
      }
    },
  );

  const validate = (validator) => database.collection('outbox').s.db.command({ collMod: 'outbox', validator });
  const faults =
    engine === 'mongodb'
      ? {
          refuses: (run) =>
            validate({ status: 'none' })
              .then(run)
              .finally(() => validate({})),
        }
      : {
          refuses: (run) => database.withoutOutbox(run),
          'is missing': (run) =>
            database
              .query('ALTER TABLE outbox RENAME TO away')
              .then(run)
              .finally(() => database.query('ALTER TABLE away RENAME TO outbox')),
          ...(engine !== 'postgresql' && {
            // The handlers have to end while an operator's statement still locks the gaps of the table.
            async 'has locked rows'(run) {
              const other = await connect(engine, database.url);
              await other.query('START TRANSACTION');
              await other.query('DELETE FROM outbox');
              return run().finally(other.end);
            },
          }),
          async 'is locked'(run) {
            const other = await connect(engine, database.url);
            await other.query(engine === 'postgresql' ? 'BEGIN; LOCK TABLE outbox' : 'LOCK TABLES outbox WRITE');
            // A poll of recovery may be waiting for the lock on the only connection.
            const timer = setTimeout(other.end, 5_000);
            return run().finally(() => (clearTimeout(timer), other.end().catch(() => undefined)));
          },
        };
  test.for(Object.keys(faults))('loses neither write nor send if the outbox %s', async (fault) => {
    const programs = ['new', 'own'].flatMap((form) => [
      plainProgram(`${form}1`, { form, messages: ['plain', 'stored-call'] }),
      plainProgram(`${form}2`, { form, messages: ['outage'], withdraw: fault.includes('locked') }),
    ]);
    programs.push(plainProgram('retried', { ending: 'retry' }), plainProgram('caught', { ending: 'caught' }));
    expect(await observe(programs, true, faults[fault], { patienceMs: 50 })).toEqual(await observe(programs, false));
    expect(host.log()).toContain('could not be stored');
  });

  test.for(['new', 'own'])(
    'delivers if and only if it has saved, wherever the connection of a %s transaction breaks',
    async (form, { skip }) => {
      // MikroORM 7 never releases a connection that breaks in a transaction, as in a flush of the original code.
      if (endsProcess(stack, form) || stack.tool === 'mikro-orm-7') return skip();
      const programs = [plainProgram('healthy', { form })];
      await observe(programs, true);
      let statements;
      await observe(
        programs,
        true,
        (run) => ((statements = proxy.start(null)), run().finally(() => proxy.start(null))),
      );
      expect(statements.length).toBeGreaterThan(2);
      for (const [index, at] of listBreaks(statements).entries()) {
        const broken = (run) => (proxy.start(at), run().finally(() => (proxy.start(null), proxy.settle())));
        const [{ error, isSaved, delivered: all }] = await observe(
          [plainProgram(`b${form}${index}`, { form })],
          true,
          broken,
        );
        expect({ at, delivered: [...new Set(all)] }).toEqual({
          at,
          delivered: isSaved ? [`b${form}${index}/1/0`] : [],
        });
        expect({ at, isLostSilently: !isSaved && error === undefined }).toEqual({ at, isLostSilently: false });
      }
    },
  );

  test('sends after a kill behind the commit, and not after one before it', async () => {
    for (const killAt of ['after-commit', 'before-commit']) {
      const programs = [plainProgram(killAt, { killAt, messages: ['plain', 'stored-call'] })];
      await expect(host.ask({ command: 'run', programs, isExplicit: true })).rejects.toThrow('SIGKILL');
      await restart();
    }
    expect(delivered).toEqual([]);
    await recover();
    expect([await items(), delivered.sort()]).toEqual([['after-commit'], ['after-commit/1/0', 'after-commit/1/1']]);
  });

  // These hardly depend on the library, so CI takes one for each database.
  const testOfDatabase = it.skipIf(!isHere || !(isLong() || ['pg', 'mysql2', 'mongodb'].includes(stack.library)));

  testOfDatabase('leaves the rows to a handler whose work before the send outlasts the grace period', async () => {
    const recovery = { relay: 'inside', repeat: [] };
    const replica = await startHost({ ...settings, recovery }, database, delivered, { OUTBOX_RECOVERY: 'off' });
    onTestFinished(async () => void (await replica.stop()));
    const messages = ['plain', 'stored-call'];
    const programs = ['new', 'own'].flatMap((form) =>
      ['work', 'throw'].map((end) => plainProgram(`${form}-${end}`, { form, messages, between: ['slow', end] })),
    );
    const original = await observe(programs, false);
    for (const insertsAtCommit of [true, false]) {
      let onAllWait;
      const allWait = new Promise((resolve) => (onAllWait = resolve));
      const recovered = allWait.then(async () => {
        await pause(20);
        await passGracePeriod();
        const here = await host.ask({ command: 'recoverHere' });
        for (let left = 100; left > 0 && (await countOverdue()) > 0; left -= 1)
          await host.ask({ command: 'beat' }).then(() => pause(20));
        return [here, await replica.ask({ command: 'recover' }), (await database.rows('outbox')).length];
      });
      let waiting = 0;
      host.slow.work = () => ((waiting += 1) === programs.length && onAllWait(), recovered);
      expect(await observe(programs, true, undefined, { insertsAtCommit, leftOpenMs: 1 })).toEqual(original);
      expect(await recovered).toEqual([{ result: 0 }, { result: 0 }, 8]);
    }
  });

  testOfDatabase('sends after a kill at any step between the commit and the end of discard', async () => {
    const steps = ['before-commit', 'after-commit', 'after-work', 'before-discard', 'after-discard'];
    for (const killAt of steps) {
      const programs = [plainProgram(killAt, { killAt, between: ['work', 'throw'] })];
      await expect(host.ask({ command: 'run', programs, isExplicit: true })).rejects.toThrow('SIGKILL');
      await restart();
    }
    delivered.length = 0;
    await recover();
    expect([(await items()).sort(), delivered.sort()]).toEqual([
      steps.slice(1).sort(),
      steps
        .slice(1, -1)
        .map((id) => `${id}/1/0`)
        .sort(),
    ]);
  });

  testOfDatabase.for(['new', 'own'])(
    'discards wherever the connection breaks after a %s transaction',
    async (form, { skip }) => {
      if (endsProcess(stack, form) || stack.tool === 'mikro-orm-7') return skip();
      const programs = [plainProgram('failing', { form, between: ['slow', 'throw'] })];
      const breakAt = async (at) => {
        let statements;
        host.slow.work = async () => (statements = proxy.start(at));
        const outcomes = await observe(programs, true, (run) =>
          run().finally(() => (proxy.start(null), proxy.settle())),
        );
        const expected = { error: 'The work has failed.', isSaved: true, delivered: ['failing/slow'] };
        expect({ at, outcomes, rows: await database.rows('outbox') }).toEqual({ at, outcomes: [expected], rows: [] });
        return statements;
      };
      const statements = await breakAt(null);
      expect(statements.length).toBeGreaterThan(0);
      for (const at of listBreaks(statements)) await breakAt(at);
    },
  );

  it.skipIf(!isHere || engine !== 'mariadb')(
    "keeps the write of a message that exceeds the server's packets",
    async () => {
      const programs = ['new', 'own'].map((form) => plainProgram(form, { form, messages: ['huge', 'plain'] }));
      expect(await observe(programs, true)).toEqual(await observe(programs, false));
      expect(host.log()).toContain('max_allowed_packet');
    },
  );

  test('lets an inbox skip copies', async () => {
    const results = await host.ask({ command: 'claim', message: { eventId: randomUUID(), id: 'claimed' } });
    expect([results.filter(Boolean), await items()]).toEqual([['ran'], ['claimed']]);
  });

  test('lets a script end by itself, with its row marked as sent', async () => {
    await expect(host.ask({ command: 'finish', program: plainProgram('last') })).rejects.toThrow('has ended (0)');
    expect((await database.rows('outbox')).map(({ status }) => status)).toEqual(['sent']);
  });
});
