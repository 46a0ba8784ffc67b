import { appendFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { openContext } from '../../src/cli/context.js';
import { readProject } from '../../src/cli/facts.js';
import { saveProofs } from '../../src/cli/prove/save.js';
import type { HandlerProof } from '../../src/core/proof.js';
import { copyOfProject, temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';
import { createRepository, valueOf } from './repository.js';

const source = `const { Pool } = require('pg');
const Redis = require('ioredis');
const pool = new Pool();
const redis = new Redis();

function timed(work) {
  return work();
}

function save(id) {
  return pool.query('INSERT INTO orders (id) VALUES ($1)', [id]);
}

exports.place = async function place(id) {
  await timed(() => save(id));
  await redis.xadd('order.placed', '*', 'body', JSON.stringify({ id }));
};

exports.pay = async function pay(id) {
  await timed(() => pool.query('INSERT INTO payments (id) VALUES ($1)', [id]));
  await redis.xadd('order.paid', '*', 'body', JSON.stringify({ id }));
};
`;
const observed = { calls: 14, maxTransactionMs: 2.4, outsideCalls: [], earlyCommits: 0 };
const seen = 'in 14 calls the transaction was open for at most 3 ms, made no HTTP call';
const place = ['rewrite', 'place', '--to', 'dual-publish'];
const branch = 'outboxify/dual-publish-place';

const withOutbox = temporaryProject({
  'package.json': JSON.stringify({ name: 'orders', dependencies: { pg: '^8.0.0', ioredis: '^5.0.0' } }),
  'src/orders.js': source,
});

beforeAll(async () => {
  const setUp = await outboxify(['migration', 'outbox', '--tool', 'sql', '--write'], { cwd: withOutbox });
  expect(setUp).toMatchObject({ code: 0 });
});

function open() {
  const cwd = copyOfProject(withOutbox);
  const repository = createRepository(cwd);
  const attempt = (...args: string[]) => outboxify(args, { cwd, env: repository.env });
  const run = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await attempt(...args);
    expect(code, stdout + stderr).toBe(0);
    return stdout + stderr;
  };
  const read = (file: string): string => readFileSync(path.join(cwd, file), 'utf8');
  const edit = (file: string, from: string, to: string): void =>
    writeFileSync(path.join(cwd, file), read(file).replaceAll(from, to));
  const prove = async (result: Partial<HandlerProof> = {}, command = ['npm', 'test'], meanwhile = () => {}) => {
    const context = await openContext({ cwd, quiet: true });
    const { handlers } = (await readProject(context)).facts;
    const { name, file, line } =
      handlers.find((each) => each.name === (result.name ?? 'place')) ?? expect.unreachable();
    meanwhile();
    await saveProofs(
      context,
      handlers,
      [{ name, file, line, verdict: 'proved', summary: 'same statements', observed, ...result }],
      command,
    );
  };
  const proof = async () => {
    const { handlers } = JSON.parse((await attempt('status', '--format', 'json')).stdout);
    return handlers.find(({ name }: HandlerProof) => name === 'place').proof;
  };
  return { ...repository, cwd, attempt, run, read, edit, prove, proof };
}

describe.skipIf(process.platform === 'win32')('the result of prove', () => {
  test('is outdated by a change to the code that it ran on, and by nothing else', async () => {
    const { run, read, edit, prove, proof, git } = open();
    expect(await run(...place, '--commit')).toContain('outboxify prove place --');
    await prove();
    await run('rewrite', 'pay', '--to', 'dual-publish', '--commit');
    await run('migration', 'inbox', '--tool', 'sql', '--commit');
    edit('src/orders.js', 'payments', 'receipts');
    edit('src/orders.js', '\n', '\r\n');
    expect(await proof()).toMatchObject({ verdict: 'proved', outdated: false, observed });
    expect(await run('status')).toContain('proof: proved (14 calls by npm test');
    await run('plan');
    expect(read('OUTBOX-MIGRATION.md')).toContain('Proof: proved');
    for (const [file, from, to] of [
      ['src/orders.js', '() => save(id)', '() => save(1)'],
      ['src/orders.js', 'INTO orders', 'INTO sales'],
      ['src/outbox/routes/order-placed.js', 'destinations: [', "destinations: ['other', "],
      ['src/outbox/runtime-settings.js', "outbox: 'outbox'", "outbox: 'events'"],
      ['package.json', '.tgz', '.1.tgz'],
    ] as const) {
      git('restore', '.');
      edit(file, from, to);
      expect(await proof(), to).toMatchObject({ outdated: true });
    }
  });

  test('is replaced only by a run that shows something, and holds no secret', async () => {
    const { cwd, run, edit, prove, proof } = open();
    await run(...place, '--commit');
    await prove({}, ['PASSWORD=secret npm test']);
    await prove({ verdict: 'not-proved', observed: { ...observed, calls: 0 } });
    await prove({ verdict: 'not-proved', observed: { ...observed, maxTransactionMs: null } });
    expect(await proof()).toMatchObject({ verdict: 'proved', command: null });
    await prove({ verdict: 'differs' }, ['./e2e.sh', 'secret']);
    await prove({ verdict: 'not-proved' });
    expect(await proof()).toMatchObject({ verdict: 'differs', command: './e2e.sh …' });
    await prove({}, ['npm test'], () => edit('src/orders.js', 'INTO orders', '\\\nINTO sales'));
    expect(await proof()).toMatchObject({ verdict: 'differs', outdated: true });
    expect(readdirSync(path.join(cwd, '.outboxify/proofs'))).toHaveLength(1);
    writeFileSync(path.join(cwd, '.outboxify/proofs/broken.json'), '{');
    expect(await run('status')).toContain("broken.json' is not a proof");
  });

  test('is in the description of a pull request that is opened afterwards', async () => {
    const { run, prove, calls, git } = open();
    await run(...place, '--branch');
    await prove();
    expect(await run('rewrite', 'place', '--pr')).not.toContain('not pushed yet');
    expect(calls()[0]?.slice(0, 7)).toEqual(['gh', 'pr', 'create', '--head', branch, '--base', 'main']);
    expect(valueOf(calls()[0], '--body')).toMatch(/^## Why[^]*## Proof\n\n- `place`: proved[^]*--undo/);
    expect(valueOf(calls()[0], '--body')).not.toContain('no proof');
    expect(git('status', '--porcelain')).toBe('');
    git('switch', 'main');
    await run('rewrite', 'pay', '--to', 'dual-publish', '--branch');
    await prove({ name: 'pay' });
    await run('rewrite', 'pay', '--pr');
    expect(valueOf(calls().at(-1), '--base')).toBe(branch);
  });

  test.each([
    ['gh', 'a pull request already exists: https://example.org/pull/1', 'comment'],
    ['glab', 'Another open merge request already exists: !1', 'note'],
  ])('reaches an open pull request through %s, once that is asked for', async (tool, error, verb) => {
    const { bin, run, attempt, edit, prove, calls, git } = open();
    git('config', 'remote.origin.pushurl', git('config', 'remote.origin.url'));
    if (tool === 'glab') git('config', 'remote.origin.url', 'https://gitlab.example.org/team/orders.git');
    await run(...place, '--pr');
    expect(calls()[0]?.join(' ')).toMatch(/prove place -- .*\n.*rewrite place --pr/);
    appendFileSync(path.join(bin, tool), `if [ "$2" = create ]; then echo '${error}' >&2; exit 1; fi`);
    git('switch', branch);
    await prove({ verdict: 'differs' });
    await run(...place, '--commit');
    await prove();
    expect([calls().length, git('rev-list', '--count', `origin/${branch}..`)]).toEqual([1, '1']);
    await run('rewrite', 'place', '--pr');
    expect(calls().at(-1)).toEqual(expect.arrayContaining([tool, verb, expect.stringContaining(seen)]));
    expect([git('status', '--porcelain'), git('rev-list', '--count', `origin/${branch}..`)]).toEqual(['', '0']);
    edit('src/orders.js', 'INTO orders', 'INTO sales');
    expect((await attempt('rewrite', 'place', '--pr')).stderr).toContain('has changed since its last proof');
  });

  test('is never pushed to a shared branch', async () => {
    const { run, prove, calls, git } = open();
    await run(...place, '--commit');
    await prove();
    await run('rewrite', 'place', '--pr');
    expect(valueOf(calls()[0], '--title')).toContain('dual-publish place');
    expect(git('status', '--porcelain', '--branch')).toBe('## main...origin/main [ahead 1]');
  });

  test('outlasts an undo, and is committed with the same rewrite', async () => {
    const { run, attempt, prove, calls, git } = open();
    await run(...place, '--write');
    await prove();
    expect((await attempt(...place, '--pr', '--allow-dirty')).stderr).toContain('--undo --write');
    await run('rewrite', 'place', '--undo', '--write');
    await run(...place, '--pr');
    expect(valueOf(calls()[0], '--body')).toContain('`place`: proved');
    expect(git('show', '--name-only', branch)).toContain('.outboxify/proofs/place');
  });

  test('is shown beside a question, and does not answer it', async () => {
    const { run, attempt, edit, prove } = open();
    await run(...place, '--write');
    await prove();
    await run('rewrite', 'place', '--undo', '--write');
    edit('src/orders.js', 'save(id));', "save(id));\n  await fetch('https://pay.example', { method: 'POST' });");
    expect(await attempt(...place)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`another version of this code: ${seen}`),
    });
    expect(await run('explain', 'place')).toContain(seen);
    expect(await run('rewrite', '--all')).toContain(seen);
  });
});
