import { execFile, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { generateClient } from '../../drivers/prisma-client.js';
import { createDatabase } from '../../drivers/server.js';
import { drawService, POOL_SIZE, TIME_LIMIT_MS } from '../../oracle/committed/grammar.js';
import { createProxy, listBreaks } from '../../oracle/proxy.js';
import { temporaryProject } from '../../project.js';
import { isLong } from '../../repetitions.js';
import { service } from '../service.js';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';

const { OUTBOXIFY_TEST_SEEDS: range, OUTBOXIFY_TEST_TOOL: tool } = process.env;
const [first, last] = (range ?? (isLong() ? '1-4' : '0-1')).split('-').map(Number);
const services = await Promise.all((['postgres', 'mongodb', 'prisma', 'redis'] as const).map(service));
const [postgres, mongodb, prisma, redis] = services;
/** With `explicit`, a service has that form wherever it fits, and scopes for the rest. */
const forms = ['captured', 'explicit'];
const cases = Array.from({ length: last - first }, (_, at) => first + at).flatMap((seed) =>
  ['pg', 'knex', 'prisma', 'mongodb'].flatMap((library, at) =>
    forms.map((form) => ({ library, form, seed: seed * 4 + at })),
  ),
);

/** A stored call has the id of its request, or of one of its rows, as its first argument. */
function aboutOf({ payload }) {
  const stored = typeof payload === 'string' ? JSON.parse(payload) : payload;
  if (stored.about !== undefined) return stored.about;
  const [, id, row = '.a'] = /"(\w+(?:-\d+)?)(\.\w)?"[,\]]/.exec(JSON.stringify(stored));
  return `${id}${row}`;
}

async function runTool(cwd, ...args) {
  const all = [...args, '--format', 'json'];
  const running = tool ? promisify(execFile)(process.execPath, [tool, ...all], { cwd }) : outboxify(all, { cwd });
  return JSON.parse((await running.catch((error) => error)).stdout);
}

/** Returns a service whose code is there twice, as `original` and as `src`, and the protection of each rewritten handler. */
async function prepareService(library, files, form) {
  const cwd = temporaryProject(files);
  await runTool(cwd, 'init');
  await runTool(cwd, 'migration', 'outbox', '--write', '--form', form, ...(library === 'pg' ? ['--tool', 'sql'] : []));
  const answers = ['gap=as-is', ...(form === 'explicit' ? ['entry=yes'] : [])].flatMap((each) => ['--answer', each]);
  const { results } = await runTool(cwd, 'rewrite', '--all', '--write', ...answers);
  if (form === 'explicit')
    results.push(...(await runTool(cwd, 'rewrite', '--all', '--write', '--form', 'captured', ...answers)).results);
  const made = results.filter(({ status }) => status === 'made');
  const stated = Object.fromEntries(made.map(({ name, protection }) => [name, protection]));
  const { problems } = await runTool(cwd, 'check');
  expect(problems.filter(({ rule }) => /^(?:protection-untrue|unsafe-scope|call-in-hold)$/.test(rule))).toEqual([]);
  const originals = Object.entries(files).map(([file, text]) => [file.replace('src', 'original'), text]);
  const host = readFileSync(new URL('../../oracle/committed/host.cjs', import.meta.url), 'utf8');
  const original = temporaryProject({ ...Object.fromEntries(originals), 'host.cjs': host });
  symlinkSync(path.join(cwd, 'src'), path.join(original, 'src'), 'junction');
  for (const each of [cwd, original]) linkPackages(each, library);
  return { cwd: original, stated };
}

function linkPackages(cwd, library) {
  const packages = Object.fromEntries(['bullmq', 'pg', 'knex'].map((name) => [name, `node_modules/${name}`]));
  packages.mongodb = 'test/tools/mongodb-7/node_modules/mongodb';
  if (library === 'prisma') packages['@prisma/client'] = generateClient(prisma.url, 'postgresql');
  packages['@prisma/adapter-pg'] = path.join(prisma.url, 'node_modules/@prisma/adapter-pg');
  mkdirSync(path.join(cwd, 'node_modules/@prisma'), { recursive: true });
  for (const [name, target] of Object.entries(packages))
    symlinkSync(path.resolve(target), path.join(cwd, 'node_modules', name), 'junction');
  installRuntime(cwd);
}

/** Returns a function that runs requests in one version of the service, and tells what they have left behind. */
async function startHost(cwd, folder, database, graceMs = 3_600_000) {
  const proxy = await createProxy(database);
  const env = {
    DATABASE_URL: proxy.url,
    REDIS_URL: redis.url,
    OUTBOX_RECOVERY_GRACE_MS: String(graceMs),
    OUTBOX_CLEAR_SENT: 'off',
  };
  const child = fork('host.cjs', [folder], { cwd, env, execArgv: [], stdio: ['ignore', 'ignore', 'ignore', 'ipc'] });
  const ended = once(child, 'exit').then(() => Promise.reject(new Error(`'${folder}' has ended`)));
  ended.catch(() => undefined);
  const ask = async (message) => (
    message && child.send(message),
    (await Promise.race([once(child, 'message'), ended]))[0]
  );
  await ask(null);
  let count = 0;
  const request = async (name, { fails = false, at = null, requests = 1, expectedSends = 0 } = {}) => {
    const id = `${folder}${(count += 1)}`;
    const statements = proxy.start(at);
    const ids = Array.from({ length: requests }, (_, each) => `${id}-${each}`);
    const { results } = await ask({ name, ids, fails });
    const sent = [];
    // Work that an earlier request did not await may still send.
    const own = (list) => list.filter((each) => each.startsWith(`${id}-`)).map((each) => each.slice(id.length + 1));
    const until = Date.now() + 20_000;
    for (let seen = -1; seen !== statements.length || (own(sent).length < expectedSends && Date.now() < until);) {
      seen = statements.length;
      sent.push(...(await ask({})).sent);
    }
    const [items, outbox] = [await database.rows('items'), await database.rows('outbox')];
    const sharesCommit = (message) => items.some((item) => item.id === aboutOf(message) && item.tx === message.tx);
    return {
      results,
      rows: own(items.map((item) => item.id)).sort(),
      sent: own(sent).sort(),
      stored: own(outbox.map(aboutOf)).sort(),
      storedWithWrite: own(outbox.filter(sharesCommit).map(aboutOf)).sort(),
      statements: [...statements],
    };
  };
  return Object.assign(request, { ask, stop: () => [child.kill('SIGKILL'), proxy.close()] });
}

/** The faults that a handler's twin meets as well. Each is called with the function that makes the request. */
function listFaults(database, library, name) {
  const failCommand = (data) => async (request) => {
    const admin = database.collection('items').db.admin();
    const appName = new URL(database.url).searchParams.get('appName');
    const failure = { appName, errorCode: 251, errorLabels: ['TransientTransactionError'], ...data };
    await admin.command({ configureFailPoint: 'failCommand', mode: { times: 1 }, data: failure });
    return request().finally(() => admin.command({ configureFailPoint: 'failCommand', mode: 'off' }));
  };
  const refusedRow = async (request) => {
    const validate = (validator) => database.collection('outbox').db.command({ collMod: 'outbox', validator });
    await validate({ attempts: { $lt: 0 } });
    return request().finally(() => validate({}));
  };
  const slowRead = async (request) => {
    await database.query('BEGIN; LOCK parts');
    return (await Promise.all([request(), pause(TIME_LIMIT_MS + 500).then(() => database.query('COMMIT'))]))[0];
  };
  if (library !== 'mongodb') return library === 'prisma' && name === 'readAfterTransaction' ? { slowRead } : {};
  const namespace = database.collection('outbox').namespace;
  return {
    election: failCommand({ failCommands: ['commitTransaction'] }),
    newIndex: failCommand({ failCommands: ['insert'], namespace, errorCode: 112 }),
    refusedRow,
  };
}

const listTrue = ({ rows }, messages) => messages.filter((about) => rows.includes(about));
const toBehaviour = (run) => ({ results: run.results, rows: run.rows, sent: listTrue(run, run.sent) });

/**
 * These handlers never update, so an update before the request has saved is the retried mark of an earlier one. If that takes
 * the break, MongoDB's driver fails a transaction that waits for a connection, as it does after a break of any other operation.
 */
function brokeEarlierMark({ statements, rows }, { statement }) {
  const before = statements.slice(0, statements.indexOf(statement));
  return statement.startsWith('update') && rows.length === 0 && !before.some((each) => each.startsWith('commit'));
}

/** Returns what the rewritten handler does wrong. */
async function judge(name, protection, { old, rewritten, faults }) {
  const wrong = [];
  const isPromised = /write/.test(protection);
  const compare = (situation, before, after) => {
    const [expected, actual] = [before, after].map((run) => JSON.stringify(toBehaviour(run)));
    if (expected !== actual) wrong.push(`${situation}: ${actual} in place of ${expected}`);
  };
  const checkPhantoms = (situation, run, before) => {
    const allowed = isPromised ? [] : before.flatMap((each) => each.sent.filter((about) => !each.rows.includes(about)));
    const phantoms = [...run.sent, ...run.stored].filter((about) => ![...run.rows, ...allowed].includes(about));
    if (phantoms.length > 0) wrong.push(`${situation}: announces ${phantoms}, which is not saved`);
  };
  const mayBeLate = name === 'outlivesTransaction';
  for (const fails of [false, true]) {
    const before = await old(name, { fails, expectedSends: Number(mayBeLate) });
    const expectedSends = listTrue(before, before.sent).length;
    const after = await rewritten(name, { fails, expectedSends });
    compare(`fails=${fails}`, before, after);
    checkPhantoms(`fails=${fails}`, after, mayBeLate ? [] : [before]);
    const isProtected = isPromised || (name === 'rareBranch' && !fails);
    if (isProtected && String(after.storedWithWrite) !== String(after.sent))
      wrong.push(`fails=${fails}: is not protected`);
    if (fails) continue;
    // Each attempt of a transaction repeats a send that does not wait for its commit, as in the original.
    const mayRepeat = (run) => (isPromised ? run : { ...run, sent: [...new Set(run.sent)] });
    for (const [fault, during] of Object.entries(faults))
      compare(fault, mayRepeat(before), mayRepeat(await during(() => rewritten(name, { expectedSends }))));
    if (mayBeLate || name === 'parallel') continue;
    const requests = 5 * POOL_SIZE;
    const crowd = await rewritten(name, { requests });
    if (crowd.results.includes('rejected') || crowd.stored.length !== requests * after.stored.length)
      wrong.push(`${requests} requests: ${crowd.results}, and ${crowd.stored.length} rows`);
    const precedents = [before];
    for (const at of listBreaks(before.statements)) precedents.push(await old(name, { at }));
    for (const at of listBreaks(after.statements)) {
      const situation = `${at.statement} loses its ${at.loses}`;
      let run = await rewritten(name, { at });
      if (brokeEarlierMark(run, at)) {
        checkPhantoms(situation, run, precedents);
        run = await rewritten(name, { at });
      }
      const isAlike = (each) =>
        String(each.rows) === String(run.rows) &&
        (run.results[0] === 'rejected'
          ? precedents.some(({ results }) => results[0] === 'rejected')
          : each.results[0] === 'fulfilled');
      if (!precedents.some(isAlike)) wrong.push(`${situation}: ${run.results} with the rows ${run.rows}`);
      checkPhantoms(situation, run, precedents);
    }
  }
  return wrong;
}

/** A weaker statement would be true as well, so these keep the handlers from losing their protection. */
const expected = {
  plain: 'all-writes',
  swallowedPublish: 'all-writes',
  publishInTransaction: 'all-writes',
  rareBranch: 'conditional',
};

/** The handlers that have to get the explicit form with every library. */
const fitting =
  'ownTransaction publishInTransaction helperWrites helperOwnsTransaction messageThrows alternatives guarded severalMessages publisherReads'.split(
    ' ',
  );

describe.skipIf(services.some(({ available }) => !available)).each(cases)(
  'with $library, the form $form and seed $seed',
  ({ library, form, seed }) => {
    const { names, files } = drawService(library, seed, form === 'explicit');
    let prepared, stated, database, old, rewritten;
    beforeAll(async () => {
      prepared = await prepareService(library, files, form);
      const isMongodb = library === 'mongodb';
      stated = prepared.stated;
      database = await createDatabase(isMongodb ? 'mongodb' : 'postgresql', (isMongodb ? mongodb : postgres).url);
      await database.reset();
      for (const table of isMongodb ? [] : ['items', 'outbox'])
        await database.query(`ALTER TABLE ${table} ADD tx bigint DEFAULT txid_current()`);
      [old, rewritten] = [
        await startHost(prepared.cwd, 'original', database),
        await startHost(prepared.cwd, 'src', database),
      ];
      return async () => {
        for (const host of [old, rewritten]) host.stop();
        await database.drop();
      };
    });

    it.each(names)('%s is never worse off, and has its stated protection', async (name) => {
      expect(await judge(name, stated[name], { old, rewritten, faults: listFaults(database, library, name) })).toEqual(
        [],
      );
      expect(stated[name]).toEqual(expected[name] ?? expect.any(String));
    });

    it.runIf(form === 'explicit')(
      'recovery sends the event of each explicit handler that was killed after its commit',
      async () => {
        const explicit = names.filter((name) =>
          readFileSync(path.join(prepared.cwd, `src/${name}.js`), 'utf8').includes('outboxEvent('),
        );
        expect(explicit).toEqual(expect.arrayContaining(fitting));
        await database.reset();
        for (const name of explicit) {
          const host = await startHost(prepared.cwd, 'src', database);
          await expect(host.ask({ name, ids: [name], dies: true })).rejects.toThrow('has ended');
          host.stop();
        }
        const host = await startHost(prepared.cwd, 'src', database, 1_000);
        onTestFinished(host.stop);
        // MongoDB's client connects at its first command.
        await host.ask({ name: 'plain', ids: ['restart'] });
        const items = (await database.rows('items')).map(({ id }) => id);
        for (const name of explicit) await host.ask({ name, ids: [] });
        const sent = new Set();
        const listSent = async () => ((await host.ask({})).sent.forEach((about) => sent.add(about)), [...sent]);
        const listUnsent = async () =>
          explicit.filter((name) => ![...sent].some((about) => about.startsWith(`${name}.`)));
        await expect.poll(() => listSent().then(listUnsent), { timeout: 30_000 }).toEqual([]);
        expect(items).toEqual(expect.arrayContaining([...sent]));
      },
    );
  },
);
