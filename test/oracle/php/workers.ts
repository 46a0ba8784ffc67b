// Runs programs in workers that live on after each failure, alone and in a crowd, on PostgreSQL, MySQL or MariaDB.
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { isDeepStrictEqual, promisify } from 'node:util';
import { loadPhpParser } from '../../../src/frontends/php/parse.js';
import { createStatements } from '../../../src/sql/create.js';
import { deliveryColumn, tableSpecs } from '../../../src/sql/tables.js';
import { temporaryProject } from '../../project.js';
import { toRequest, writeProject } from './host.js';
import { baseFiles, rewriteAll, toRewrite, withOutbox, withPrograms } from './project.js';

const folder = path.join(import.meta.dirname, 'worker');
const DEADLOCK = 'Doctrine\\DBAL\\Exception\\DeadlockException';
const PRODUCERS = 3;
/** Only a wait for the operator's lock takes this long. */
const PATIENCE_MS = 240_000;

function toDoctrineUrl({ dialect, url }) {
  const version = { postgresql: '15', mysql: '8.4.0', mariadb: '10.11.0-MariaDB' }[dialect];
  return `${dialect === 'postgresql' ? url : url.replace(/^\w+:/, 'mysql:')}?serverVersion=${version}`;
}

/** Returns a function that runs cases in a new process of this project. */
function load({ php, database }, files) {
  const root = writeProject(temporaryProject({}), files);
  const url = toDoctrineUrl(database);
  const env = { ...process.env, DATABASE_URL: url, MESSENGER_TRANSPORT_DSN: 'recording://' };
  return async (cases) => {
    const file = path.join(root, `${randomUUID()}.json`);
    writeFileSync(file, JSON.stringify(cases.map((each) => ({ ...toRequest(each), mayBreak: each.mayBreak }))));
    const options = { env, maxBuffer: 2 ** 28, timeout: PATIENCE_MS };
    const { stdout } = await promisify(execFile)(php, [path.join(folder, 'main.php'), root, file], options);
    return JSON.parse(stdout).map((outcome, at) => ({ ...cases[at], outcome }));
  };
}

/** Runs the original undisturbed, and with each fault at each of its writes. Its connection is mended between them. */
async function runOriginal(run, programs) {
  const calm = await run(
    programs.flatMap((program) => program.callers.map((caller) => ({ program, caller, fault: null, mayBreak: true }))),
  );
  const faults = calm.flatMap((each) =>
    listLabels(each.program.body).flatMap((label) =>
      ['deadlock', 'write', 'rejected'].map((kind) => ({ ...each, fault: `${kind} ${label}` })),
    ),
  );
  return [...calm, ...(await run(faults))];
}

function listLabels(block, suffixes = ['']) {
  return block.flatMap(({ kind, id, body }) => {
    if (kind === 'write' || kind === 'aggregate') return suffixes.map((suffix) => id + suffix);
    const inner = kind === 'loop' ? suffixes.flatMap((each) => [`${each}-1`, `${each}-2`]) : suffixes;
    return body === undefined ? [] : listLabels(body, inner);
  });
}

const countDeadlocks = (cases) => cases.filter(({ outcome }) => outcome.errors.at(-1) === DEADLOCK).length;

const summarize = ({ sent, ...rest }) => ({ ...rest, sent: sent.map(({ step }) => step).sort() });

/**
 * After a deadlock in a nested transaction, the original reports a missing savepoint, and its connection may stay broken.
 * The bundle reports the deadlock. All else must be the same.
 */
function isAsBefore(original, rewritten) {
  const [before, after] = [summarize(original), summarize(rewritten)];
  const hadFault = before.isBroken || before.errors.at(-1) === 'a missing savepoint';
  const isMended = hadFault && !after.isBroken && after.errors.at(-1) === DEADLOCK;
  return isDeepStrictEqual(before, isMended ? { ...after, errors: before.errors, isBroken: before.isBroken } : after);
}

/**
 * Returns the rewrites, how many deadlocks each form has met alone and in the crowd, and each difference from the original.
 * `forms` are those of `project.ts`. Of every `lockEvery` programs, one also meets a locked outbox.
 */
export async function runInWorkers(setting, { programs, forms, lockEvery }) {
  const { database } = setting;
  const { dialect } = database;
  const outbox = { ...tableSpecs.outbox, columns: [...tableSpecs.outbox.columns, deliveryColumn] };
  for (const statement of createStatements(outbox, { schema: null, name: 'outbox', dialect }))
    await database.run(statement);
  await database.run(
    readFileSync(path.join(folder, dialect === 'postgresql' ? 'postgresql.sql' : 'mysql.sql'), 'utf8'),
  );
  await loadPhpParser();
  const base = {
    ...baseFiles(),
    '.env': `DATABASE_URL=${toDoctrineUrl(database)}\nMESSENGER_TRANSPORT_DSN=amqp://broker\n`,
  };
  const original = await runOriginal(load(setting, withPrograms(base, programs)), programs);
  const isOfSame = (one) => (other) => one.program === other.program && one.caller === other.caller;
  const calm = original.filter(({ fault }) => fault === null);
  const report = { rewrites: {}, deadlocks: {}, differences: [] };

  for (const form of forms) {
    const rewrites = new Map(programs.map((program) => [program, toRewrite(form)]));
    const files = rewriteAll(withPrograms(withOutbox(base, dialect), programs), 'dual-publish', rewrites);
    const run = load(setting, files);
    report.rewrites[form] = [...rewrites.values()];
    const expect = (each, fault, allowed) => ({
      ...each,
      fault,
      allowed: allowed.map(({ outcome }) => outcome),
      mayBreak: allowed.some(({ outcome }) => outcome.isBroken),
    });

    // Each failure is followed by a further message.
    const inTurn = original
      .flatMap((each) => [each, ...(each.fault === null ? [] : calm.filter(isOfSame(each)))])
      .map((each) => expect(each, each.fault, [each]));
    const locked = calm
      .filter(({ program, caller }) => programs.indexOf(program) % lockEvery === 0 && caller === program.callers[0])
      .flatMap((each) => [expect(each, 'locked', [each]), expect(each, null, [each])]);
    const crowd = calm.map((each) => {
      const allowed = original.filter(isOfSame(each)).filter(({ fault }) => !/^(?:write|rejected)/.test(fault));
      return expect(each, 'crowd', allowed);
    });
    const alone = await run([...inTurn, ...locked]);
    const together = (await Promise.all(Array.from({ length: PRODUCERS }, () => run([...crowd, ...crowd])))).flat();
    report.deadlocks[form] = { alone: countDeadlocks(alone), crowd: countDeadlocks(together) };

    const rows = await database.query('SELECT id, status FROM outbox');
    const toHex = (id) => (Buffer.isBuffer(id) ? id.toString('hex') : id.replaceAll('-', ''));
    const stored = new Set(rows.map(({ id }) => toHex(id)));
    for (const { program, caller, fault, allowed, outcome } of [...alone, ...together]) {
      const at = `${form}, seed ${program.seed}, ${caller}, ${fault}`;
      if (!allowed.some((each) => isAsBefore(each, outcome)))
        report.differences.push(`${at}: ${JSON.stringify([outcome, allowed[0]].map(summarize))}`);
      const isPromised = rewrites.get(program).refusal === null && fault !== 'locked';
      if (isPromised && outcome.sent.some(({ id }) => !stored.has(toHex(id))))
        report.differences.push(`${at}: a message has no row`);
    }
    const unsent = rows.filter(({ status }) => status !== 'sent');
    if (unsent.length > 0) report.differences.push(`${form}: ${unsent.length} rows are left to recovery`);
    await database.run('DELETE FROM outbox');
  }
  return report;
}
