import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { Client } from 'pg';
import { globSync } from 'tinyglobby';
import { expect, it } from 'vitest';
import { outboxify } from '../../cli/in-process.js';
import { project } from '../../rewrite/typescript/publish-kit.js';
import { createRandom, drawService, isChain } from '../../oracle/whole-service/grammar.js';
import { temporaryProject } from '../../project.js';
import { isLong } from '../../repetitions.js';
import { transpile } from '../../transpile.js';
import { linkPackages } from '../example-app.js';
import { freshDatabase, service } from '../service.js';

const [first, last] = (process.env.OUTBOXIFY_TEST_SEEDS ?? (isLong() ? '1-20' : '0-1')).split('-').map(Number);
const seeds = Array.from({ length: last - first }, (_, at) => first + at);
const [redis, database] = [await service('redis'), await freshDatabase()];
const compilerOptions = { module: 1, target: 9, experimentalDecorators: true, esModuleInterop: true };
const toHandler = (name) => `${name.replace('d', 'D')}.handle`;

/** An offer counts on the recommended answers. This test keeps the gap instead of storing a call. */
function toOffer({ protection, questions = [] }) {
  return questions.some(({ id }) => id.startsWith('entry:')) ? 'gap' : protection;
}

/** Compiles the service, and runs it undisturbed, with each send rejected, and with a kill after each write and commit. */
async function runService({ cwd, read }, names) {
  const scripts = globSync('{src,migrations}/**/*.{ts,js}', { cwd, ignore: ['**/*.d.ts'] });
  const built = temporaryProject({
    ...Object.fromEntries(
      scripts.map((file) => [file.replace(/ts$/, 'js'), transpile(read(file), { compilerOptions })]),
    ),
    'package.json': read('package.json'),
    'host.cjs': readFileSync(new URL('../../oracle/whole-service/host.cjs', import.meta.url), 'utf8'),
  });
  linkPackages(built, ['test/tools']);
  const env = {
    DATABASE_URL: database.url,
    REDIS_URL: redis.url,
    PREFIX: randomUUID(),
    OUTBOX_RECOVERY_GRACE_MS: '600000',
    OUTBOX_CLEAR_SENT: 'off',
  };
  const { stdout } = await promisify(execFile)(process.execPath, ['host.cjs', ...names], { cwd: built, env }).catch(
    (error) => (error.signal === 'SIGKILL' ? error : Promise.reject(error)),
  );
  const client = new Client(database.url);
  await client.connect();
  const { rows: items } = await client.query('DELETE FROM items RETURNING run, label');
  const { rows: stored } = await client.query('DELETE FROM outbox RETURNING payload::text');
  await client.end();
  return { report: JSON.parse(stdout), items, stored: stored.map(({ payload }) => JSON.parse(payload)) };
}

/** The host's own look at the rows races with the code behind a send that nothing awaits. */
function toBehaviour({ result, rows, outputs }) {
  return { result, rows, outputs: outputs.map((each) => (each.label === 'fetch' ? each : each.label)) };
}

/** `stated` has the protection of each rewritten handler. Returns how many promises a kill has put to the test. */
function judge(original, { report, items, stored }, stated, context) {
  let count = 0;
  for (const [name, { runs, killed }] of Object.entries(report)) {
    const before = original.report[name];
    expect(runs.map(toBehaviour), `${name} ${context}`).toEqual(before.runs.map(toBehaviour));
    for (const { label } of before.runs[0].outputs.filter((each) => each.label !== 'fetch')) {
      const lastWrite = before.killed
        .findLast(({ outputs }) => outputs.every((each) => each.label !== label))
        .rows.at(-1);
      expect(runs[0].outputs.find((each) => each.label === label).rows, context).toContain(lastWrite);
      const isPromised = /write/.test(stated.get(/(\w+)\.\d+$/.exec(label)[1]));
      for (const { run, result } of killed) {
        const isWritten = items.some((each) => each.run === run && each.label === lastWrite);
        const isStored = stored.some((each) => each.run === run && each.label === label);
        if (isPromised || isStored) expect(isStored, `${label} in ${run} ${context}`).toBe(isWritten);
        if (isPromised && isWritten && result === true) count += 1;
      }
    }
  }
  return count;
}

it.skipIf(!redis.available || !database.available).each(seeds)(
  'handlers keep their behaviour and their stated protection in any order of rewrites and undos, seed %i',
  async (seed) => {
    const { names, files } = drawService(seed);
    const pick = createRandom(seed + 1_000_000);
    const app = await project(files, ['bullmq', '@nestjs/common', 'typescript']);
    const readAll = () => Object.keys(files).map(app.read);
    const [untouched, original] = [readAll(), await runService(app, names)];
    const listOffers = async (name) =>
      (await app.run('scan')).findings
        .filter(({ handler }) => handler.name === toHandler(name))
        .map(({ rewrite }) => toOffer(rewrite))
        .sort();
    const firstOffers = new Map();
    for (const name of names) firstOffers.set(name, await listOffers(name));
    if (isChain(seed)) expect(new Set([...firstOffers.values()].flat())).toEqual(new Set(['all-writes']));
    const obstacles = (await app.run('scan')).findings.flatMap(({ handler, rewrite: { reasons, questions = [] } }) =>
      [...reasons.map(({ code }) => code), ...questions.map(({ id }) => id.split(':')[0])].map((kind) => [
        handler.name,
        kind,
      ]),
    );
    for (const [, kind] of obstacles) expect(['nothing-to-protect', 'gap', 'entry', 'send-mode']).toContain(kind);
    // Each answer about a send's mode allows a difference, so such a handler stays a bystander.
    const asksForMode = (name) =>
      obstacles.some(([handler, kind]) => handler === toHandler(name) && kind === 'send-mode');
    const offered = names.filter((name) => firstOffers.get(name)[0] !== undefined && !asksForMode(name));
    const [stated, history] = [new Map(), []];
    const describe = () =>
      `after ${history.join(', ')}\n${names.map((name) => /^(?:@|export class)[^]*?^\}/m.exec(app.read(`src/${name}.ts`))[0]).join('\n')}`;
    const toggle = async (name) => {
      const isUndo = stated.delete(name);
      history.push(`${isUndo ? 'undo' : 'rewrite'} ${name}`);
      const offers = isUndo ? [] : await listOffers(name);
      const flags = isUndo ? ['--undo'] : ['--to', 'dual-publish', '--answer', 'gap=as-is'];
      const { outcome, reasons } = await app.run('rewrite', toHandler(name), '--write', ...flags);
      expect({ outcome, reasons }, describe()).toEqual({ outcome: 'written', reasons: [] });
      if (isUndo) return;
      stated.set(name, offers.find((each) => !/write/.test(each)) ?? offers[0]);
      expect(offers, describe()).toEqual(firstOffers.get(name));
    };
    await app.run('check', '--update-baseline');

    for (const size of [Math.ceil(offered.length / 2), offered.length, Math.ceil(offered.length / 2)]) {
      while (stated.size !== size)
        await toggle(pick(offered.filter((name) => stated.has(name) === stated.size > size)));
      const tested = judge(original, await runService(app, names), stated, describe());
      expect(tested > 0, describe()).toBe([...stated.values()].some((each) => /write/.test(each)));
      const { code, stdout } = await outboxify(['check'], { cwd: app.cwd });
      expect(code, `${stdout}\n${describe()}`).toBe(0);
    }
    while (stated.size > 0) await toggle(pick([...stated.keys()]));
    expect(readAll()).toEqual(untouched);
  },
);
