import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import type { Problem } from '../../src/core/problem.js';
import { plannedProject, saveAnswers } from '../rewrite/typescript/publish-kit.js';
import { copyOfProject } from '../project.js';
import { FLUSH, HTTP, open, SEND } from '../symfony/rules.js';
import { outboxify } from './in-process.js';

const RULES = /^(?:protection-untrue|call-in-hold|protection-not-sure)$/;

async function check(cwd: string): Promise<{ code: number | null; problems: Problem[] }> {
  const { code, stdout } = await outboxify(['check', '--format', 'json'], { cwd });
  const { problems } = JSON.parse(stdout) as { problems: Problem[] };
  return { code, problems: problems.filter(({ rule }) => RULES.test(rule)) };
}

/** Returns a copy of a project in which each file has some text replaced. */
function edit(
  original: string,
  ...edits: readonly (readonly [file: string, from: string | RegExp, to: string])[]
): string {
  const cwd = copyOfProject(original);
  for (const [file, from, to] of edits) {
    const before = readFileSync(path.join(cwd, file), 'utf8');
    expect(before).toMatch(from);
    writeFileSync(
      path.join(cwd, file),
      before.replace(from, () => to),
    );
  }
  return cwd;
}

const listRules = (problems: readonly Problem[]): string => [...new Set(problems.map(({ rule }) => rule))].join(' ');

describe('check after an edit to a rewritten handler on Node', () => {
  const helper = `const { execFile, execSync, spawn } = require('node:child_process');
const dgram = require('node:dgram');
const fs = require('node:fs');
const http = require('node:http');
const { promisify } = require('node:util');
const { Worker } = require('node:worker_threads');
const Redis = require('ioredis');
const WebSocket = require('ws');
const tools = require('some-tools');
const { db } = require('./db');
const { commitSoFar, harmless } = require('./outbox');
const redis = new Redis();
const socket = new WebSocket('ws://127.0.0.1');
const udp = dgram.createSocket('udp4');
const worker = new Worker('./work.js');
const run = promisify(execFile);
const seen = new Map();
let wake;
exports.afterSave = async function afterSave(id) {
  return id;
};
`;
  const handlers = `const { Queue } = require('bullmq');
const { locks } = require('some-tools');
const { afterSave } = require('./after-save');
const { db } = require('./db');
const queue = new Queue('loans');
exports.lend = async function lend(id) {
  await db('loans').insert({ id });
  await afterSave(id);
  await queue.add('lent', { id });
};
async function saveReturn(id) {
  await locks.using('members', () => db('members').update({ id }));
  await db('returns').insert({ id });
}
exports.takeBack = async function takeBack(id) {
  await saveReturn(id);
  await queue.add('returned', { id });
};
`;
  let rewritten: string;
  const withHelper = (body: string, cwd = rewritten): string => edit(cwd, ['src/after-save.js', 'return id;', body]);

  async function rewriteBoth(make: typeof plannedProject): Promise<string> {
    const made = await make(
      {
        'src/db.js': "const knex = require('knex');\nexports.db = knex({ client: 'pg' });\n",
        'src/after-save.js': helper,
        'src/loans.js': handlers,
      },
      ['bullmq', 'ioredis', 'ws'],
    );
    await made.rewrite('lend');
    await made.rewrite('takeBack');
    return made.cwd;
  }

  beforeAll(async () => {
    rewritten = await rewriteBoth(plannedProject);
  });

  it('passes without one', async () => {
    expect(await check(rewritten)).toEqual({ code: 0, problems: [] });
  });

  const bodies = [
    ["await redis.publish('changed', id);", 'protection-untrue'],
    ["return redis.publish('changed', id);", 'protection-untrue'],
    ['return (await fetch(`http://127.0.0.1/${id}`)).text();', 'protection-untrue'],
    ["await new Promise((resolve) => http.get('http://127.0.0.1', resolve));", 'protection-untrue'],
    ["await Promise.all([id].map((each) => redis.publish('changed', each)));", 'protection-untrue'],
    ["await new (require('ioredis'))().publish('changed', id);", 'protection-untrue'],
    ["await db('audit').insert({ id });", 'protection-untrue'],
    ["fs.writeFileSync('last', id);", 'call-in-hold'],
    ["void fs.promises.writeFile('last', id);", 'call-in-hold'],
    ["await fs.promises.writeFile('last', id);", 'call-in-hold protection-untrue'],
    ["execSync('notify');", 'call-in-hold'],
    ["const child = spawn('notify', [id]); return child.pid;", 'call-in-hold'],
    ["const ask = () => execSync('notify'); const answer = ask(); return answer;", 'call-in-hold'],
    ["await run('notify');", 'call-in-hold protection-untrue'],
    ['process.send({ id });', 'call-in-hold'],
    ['udp.send(id, 4000);', 'call-in-hold'],
    ['worker.postMessage(id);', 'call-in-hold'],
    ["await commitSoFar(); fs.writeFileSync('last', id);", 'protection-untrue'],
    ["if (id > 1) await commitSoFar(); fs.writeFileSync('last', id);", 'call-in-hold protection-untrue'],
    ['await tools.notify(id);', 'protection-not-sure'],
    ["void redis.publish('changed', id);", 'call-in-hold'],
    ["fetch('http://127.0.0.1').catch(console.error);", 'call-in-hold'],
    ['return socket.send(id);', 'call-in-hold'],
    ['seen.set(id, true); wake(id);', ''],
    ["await db('loans').where({ id }).first();", ''],
    ["await harmless(() => fetch('http://127.0.0.1/rates'));", ''],
    ["harmless(() => fs.writeFileSync('last', id));", ''],
  ];

  it('judges each call that a helper gains, and names its line', async () => {
    const cwd = copyOfProject(rewritten);
    const write = (file: string, text: string): void => writeFileSync(path.join(cwd, 'src', file), text);
    const scopes = readFileSync(path.join(cwd, 'src/loans.js'), 'utf8');
    for (const [at, [body]] of bodies.entries()) {
      write(
        `after-save-${at}.js`,
        helper.replace('return id;', () => body),
      );
      write(`loans-${at}.js`, scopes.replace('./after-save', `./after-save-${at}`));
    }
    const { problems } = await check(cwd);
    const rulesAt = (at: number): string =>
      listRules(problems.filter(({ file }) => file === `src/after-save-${at}.js`));
    expect(bodies.map(([body], at) => [body, rulesAt(at)])).toEqual(bodies);
    expect(problems.filter(({ line }) => line !== 20)).toEqual([]);
  });

  it('only warns of a call that it cannot follow', async () => {
    expect(await check(withHelper('await tools.notify(id);'))).toMatchObject({
      code: 0,
      problems: [{ severity: 'warning' }],
    });
  });

  it('says what is wrong and what to do, and passes once that is done', async () => {
    const cwd = withHelper('await redis.incr(id);');
    const { stdout, code } = await outboxify(['check'], { cwd });
    expect(code).toBe(1);
    expect(stdout).toMatch(/'lend' .* states the protection all-writes, .*redis\.incr.*src\/after-save\.js:20/);
    expect(stdout).toContain("protection: 'gap'");
    const stated = edit(cwd, ['src/loans.js', /(?<=dualPublish\(\w+, )async/, "{ protection: 'gap' }, async"]);
    expect(await check(stated)).toEqual({ code: 0, problems: [] });
    saveAnswers(cwd, { 'gap:call:src/after-save.js:afterSave': 'harmless' });
    expect(await check(cwd)).toEqual({ code: 0, problems: [] });
  });

  it('lets a conditional scope wait on some paths, but not on all', async () => {
    const stated = edit(rewritten, [
      'src/loans.js',
      /(?<=dualPublish\(\w+, )async/,
      "{ protection: 'conditional', inTransaction: false }, async",
    ]);
    expect((await check(withHelper('if (id) await redis.incr(id); await tools.notify(id);', stated))).problems).toEqual(
      [],
    );
    expect(listRules((await check(withHelper('await redis.incr(id);', stated))).problems)).toBe('protection-untrue');
  });

  it('accepts a problem through the baseline, and no further one', async () => {
    const cwd = withHelper("fs.writeFileSync('last', id);\nreturn id;");
    await outboxify(['check', '--update-baseline'], { cwd });
    expect(await check(cwd)).toEqual({ code: 0, problems: [] });
    expect((await check(withHelper("execSync('notify');", cwd))).code).toBe(1);
  });

  it('checks a handler at outbox-only', async () => {
    const cwd = copyOfProject(rewritten);
    await outboxify(['rewrite', 'lend', '--to', 'outbox-only', '--force', 'test', '--write'], { cwd });
    expect(readFileSync(path.join(cwd, 'src/loans.js'), 'utf8')).toContain('storeOnly(');
    expect((await check(cwd)).problems).toEqual([]);
    expect(listRules((await check(withHelper("await fetch('x');", cwd))).problems)).toBe('protection-untrue');
  });

  it('fails for a write before the scope', async () => {
    const added = "await db('audit').insert({ id }); ";
    const { code, problems } = await check(
      edit(copyOfProject(rewritten), ['src/loans.js', /(?=await dualPublish\()/, added]),
    );
    expect(problems).toMatchObject([{ rule: 'protection-untrue', message: expect.stringMatching(/several writes/) }]);
    expect(code).toBe(1);
  });
});

describe('check after an edit to a rewritten handler on Symfony', () => {
  const file = 'src/Service/Subject.php';
  const COMMIT = '$this->outbox->commitSoFar();';
  const stages = new Map<string, string>();

  beforeAll(async () => {
    const members = 'private function afterSave(): void { /* later */ }';
    const shop = open(
      { name: '', outcome: '', body: `${FLUSH}\n$this->afterSave();\n${SEND}`, members },
      'dual-publish',
    );
    for (const stage of ['dual-publish', 'outbox-only'] as const) {
      expect((await shop.rewrite('Subject.run', stage)).reasons).toEqual([]);
      stages.set(stage, copyOfProject(shop.folder));
    }
  });

  it.each([
    ['dual-publish', '', ''],
    ['outbox-only', '', ''],
    ['dual-publish', HTTP, 'call-in-hold protection-untrue'],
    ['outbox-only', HTTP, 'call-in-hold protection-untrue'],
    ['dual-publish', `${COMMIT} ${HTTP}`, 'protection-untrue'],
    ['dual-publish', "$this->db->insert('audit', []);", 'protection-untrue'],
    ['dual-publish', '$this->em->find(Order::class, 1);', ''],
  ])('at %s, "%s" in a helper gives: %s', async (stage, body, rules) => {
    const cwd = edit(stages.get(stage) ?? '', [file, '/* later */', body]);
    const { problems } = await check(cwd);
    expect(listRules(problems)).toBe(rules);
    const lines = readFileSync(path.join(cwd, file), 'utf8').split('\n');
    for (const { line, severity } of problems)
      expect([lines[line - 1], severity]).toEqual([expect.stringContaining(body), 'error']);
  });

  it.each([
    [HTTP, 'call-in-hold'],
    [`${COMMIT} ${HTTP}`, ''],
    [`${COMMIT} ${FLUSH} ${HTTP}`, 'call-in-hold'],
    [`if ($rows) { ${COMMIT} } ${HTTP}`, 'call-in-hold'],
  ])('with a stated gap, "%s" gives: %s', async (body, rules) => {
    const cwd = edit(
      stages.get('dual-publish') ?? '',
      [file, '$this->afterSave();', body],
      [file, /(?<=->scope\()[^)]*/, "protection: 'gap'"],
    );
    expect(listRules((await check(cwd)).problems)).toBe(rules);
  });
});
