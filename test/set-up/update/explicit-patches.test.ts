// What `update` and `check` say of the explicit form as 0.11.0 wrote it, and when they turn `insertsAtCommit` on.
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, it } from 'vitest';
import { run, runOk } from '../../command-line.js';
import {
  copyProject,
  eleventhCopyRelease,
  eleventhPackageRelease,
  eleventhRelease,
  readOriginals,
  withoutTarball,
} from '../../release/fixture.js';
import { editFile, readText } from '../../files.js';
import { compile, linkPackages } from '../../compile.js';
import { queue, setUp } from '../../rewrite/typescript/explicit/kit.js';

const readSetting = (project: string) =>
  /insertsAtCommit: (\w+)/.exec(readText(project, 'src/outbox/runtime-settings.js'))?.[1];

/** Returns the rule and the handler of each error. */
async function listErrors(project: string): Promise<string[]> {
  const { problems } = JSON.parse((await run(project, ['check'])).stdout);
  return problems
    .filter(({ severity }) => severity === 'error')
    .map(({ rule, message }) => `${rule} ${/'(\w+)'/.exec(message)?.[1]}`)
    .sort();
}

describe('the patches of 0.11.0', () => {
  it('are named if they have to be redone, by commands that work', async () => {
    const project = withoutTarball(copyProject({ release: eleventhPackageRelease }));
    const { reasons } = await runOk(project, ['update', '--write']);
    editFile(project, 'package.json', (text) => text.replace('0.11.0', '0.12.0'));
    expect(readSetting(project)).toBe('true');
    expect(await listErrors(project)).toEqual(['unsafe-scope fillOrder', 'unsafe-scope importOrders']);
    const named = reasons.filter(({ code }) => code === 'unsafe-scope').map(({ message }) => message);
    const commands = [...named.join().matchAll(/outboxify (rewrite [^']*)'/g)].map(([, line]) => line.split(' '));
    expect(commands).toHaveLength(4);
    for (const command of commands) await runOk(project, command);
    expect(await listErrors(project)).toEqual([]);
    expect(readText(project, 'src/import.js')).toContain('Promise.all(');
    expect(await runOk(project, ['update'])).toMatchObject({ outcome: 'nothing-to-do', reasons: [] });
  });

  it('are undone, and their handlers need the update for a patch of today', async () => {
    const project = copyProject({ release: eleventhPackageRelease });
    const handlers = ['placeOrder', 'importOrders', 'fillOrder'];
    for (const name of handlers) await runOk(project, ['rewrite', name, '--undo', '--write']);
    for (const [file, text] of readOriginals(eleventhPackageRelease)) expect(readText(project, file)).toBe(text);
    const needs = [];
    for (const name of handlers) {
      const { stdout } = await run(project, ['rewrite', name, '--to', 'dual-publish', '--form', 'explicit']);
      needs.push(JSON.parse(stdout).reasons[0]?.command?.[0]);
    }
    expect(needs).toEqual([undefined, 'update', 'update']);
  });

  it('compile after an update', async () => {
    const project = copyProject({ release: eleventhRelease, isRewritten: true });
    expect(await runOk(project, ['update', '--write'])).toMatchObject({ reasons: [] });
    linkPackages(project);
    expect(compile(project)).toEqual([]);
  });

  const orders = "exports.db = require('knex')({ client: 'mysql2' });\n";
  const save = "async function save(id) {\n  await db('orders').insert({ id });\n}\nexports.save = save;\n";
  const handler = (write: string) => `const { db } = require('./db');
const { queue } = require('./queue');
const rows = require('./rows');
exports.place = async function place(id) {
  ${write}
  await queue.add('placed', { id });
};
`;
  const own = "await db.transaction(async (trx) => {\n    await trx('orders').insert({ id });\n  });";

  it.each([
    ['a transaction on MySQL that does not run again', 'await rows.save(id);', 'src/place.js', null],
    ['a wrapper', 'await rows.save(id);', 'src/main.js', "const rows = require('./rows');\nrequire('pify')(rows);"],
    ['a mock', own, 'test/place.test.js', "jest.mock('../src/db');\nrequire('../src/place');"],
  ])('check names one beside %s', async (_, write, file, text) => {
    const files = { 'src/db.js': orders, 'src/queue.js': queue, 'src/place.js': handler(write) };
    const project = await setUp({ ...files, 'src/rows.js': `const { db } = require('./db');\n${save}` }, [
      'knex',
      'mysql2',
    ]);
    await runOk(project, ['rewrite', 'place', '--to', 'dual-publish', '--write']);
    await runOk(project, ['check', '--update-baseline']);
    mkdirSync(path.join(project, 'test'));
    if (text === null) editFile(project, file, (patch) => patch.replace(', { singleStatement: true }', ''));
    else writeFileSync(path.join(project, file), text);
    expect(await listErrors(project)).toEqual(['unsafe-scope place']);
  });
});

describe('insertsAtCommit', () => {
  const SAVEPOINT = /^ *(?:await|if).*SAVEPOINT.*\n/gm;
  const inOffer = (line: string) => (text: string) =>
    text.replace(SAVEPOINT, '').replace(/(?= {2}\}\);\n {2}await offered\.send)/, `${line}\n`);
  const isOffer = (error: string) => error.endsWith('offerOrder');

  it('stays off beside a rollback to a savepoint, also at the next update, and check reports it once it is on', async () => {
    const project = copyProject({ release: eleventhCopyRelease });
    const { reasons } = await runOk(project, ['update', '--write']);
    expect(reasons).toContainEqual({ code: 'event-misused', message: expect.stringContaining("'offerOrder'") });
    expect(await runOk(project, ['update', '--write'])).toMatchObject({ outcome: 'nothing-to-do' });
    expect(readSetting(project)).toBe('false');
    expect((await listErrors(project)).filter(isOffer)).toEqual([]);
    editFile(project, 'src/outbox/runtime-settings.js', (text) => text.replace('Commit: false', 'Commit: true'));
    expect((await listErrors(project)).filter(isOffer)).toEqual(['event-misused offerOrder']);
  });

  it.each([
    ['false', "await tx('outbox').count();"],
    ['false', "await tx.transaction((inner) => offered.store(inner, () => queue.add('more', { id })));"],
    ['true', "await tx.transaction((inner) => inner('lines').del());"],
    ['true', "await tx('mail_outbox').count();\nconsole.log('stored in the outbox');"],
  ])('becomes %s beside %s', async (setting, line) => {
    const project = copyProject({ release: eleventhCopyRelease });
    editFile(project, 'src/offer.js', inOffer(line));
    expect(readText(project, 'src/offer.js')).toContain(line);
    await runOk(project, ['update', '--write']);
    expect(readSetting(project)).toBe(setting);
  });
});
