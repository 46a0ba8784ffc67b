import { spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { describe, expect, test } from 'vitest';
import { pullRequestBody } from '../../src/cli/git/description.js';
import type { Row } from '../../src/cli/rewrite/all-table.js';
import { compareLink } from '../../src/workspace/forge.js';
import { findRewriteCommit } from '../../src/cli/git/rewrite-commit.js';
import { temporaryProject } from '../project.js';
import { outboxify } from './in-process.js';
import { preparedProject } from './prepared.js';
import { databaseModule, twoHandlers } from './project.js';
import { createRepository, valueOf } from './repository.js';
import { installedBin } from '../pack/installed.js';

/** Both rewrites edit the imports and the constructor of one class. */
const project = { ...twoHandlers, ...databaseModule };
const place = ['rewrite', 'OrderService.place', '--to', 'dual-publish'];
const placeBranch = 'outboxify/dual-publish-order-service-place';
const payBranch = 'outboxify/dual-publish-order-service-pay';

const prepareBranch = 'outboxify/prepare-dual-publish';

const validate = new Ajv2020().compile(JSON.parse(readFileSync('schemas/all.schema.json', 'utf8')));

function open(cwd = temporaryProject(project)) {
  const repository = createRepository(cwd);
  const run = (...args: string[]) => outboxify(args, { cwd, env: repository.env });
  const all = async (...args: string[]): Promise<Row[]> => {
    const { stdout } = await run(...args, '--all', '--format', 'json');
    expect(validate(JSON.parse(stdout)) || [validate.errors, stdout]).toBe(true);
    return (JSON.parse(stdout) as { results?: Row[] }).results ?? expect.unreachable(stdout);
  };
  const hook = (script: string): void =>
    writeFileSync(path.join(cwd, '.git/hooks/pre-commit'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const state = (): string[] => [repository.git('status', '--porcelain', '--branch'), repository.git('branch')];
  return { ...repository, cwd, run, all, hook, state };
}

async function withOutbox() {
  return open(await preparedProject(project, [['migration', 'outbox', '--write']]));
}

describe.skipIf(process.platform === 'win32')('commits, branches and pull requests', () => {
  test('--pr names the branch and describes the change', async () => {
    const { run, git, calls } = await withOutbox();
    const { stdout } = await run(...place, '--pr', '--format', 'json');
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'written' });
    expect(calls()[0]?.slice(0, 7)).toEqual(['gh', 'pr', 'create', '--head', placeBranch, '--base', 'main']);
    for (const text of [valueOf(calls()[0], '--body'), git('log', '-1', '--format=%b', `origin/${placeBranch}`)])
      expect(text).toMatch(
        /^(?:## )?Why[^]*What changes[^]*Stores the event `?order\.placed[^]*create-outbox[^]*--undo --commit/,
      );
    expect(git('log', '-1', '--format=%B', `origin/${placeBranch}`).split('\n').length).toBeLessThan(36);
    expect(git('branch', '--show-current')).toBe('main');
    expect((await run(...place, '--pr')).stderr).toContain(`'${placeBranch}' already has this change`);
  });

  test("--pr stays on the user's feature branch, and uses glab for GitLab", async () => {
    const { run, git, calls } = open();
    git('config', 'remote.origin.pushurl', git('config', 'remote.origin.url'));
    git('config', 'remote.origin.url', 'https://gitlab.example.org/team/orders.git');
    git('switch', '--create', 'feature');
    expect(await run('init', '--pr')).toMatchObject({ code: 0 });
    expect(calls()[0]?.slice(0, 5)).toEqual(['glab', 'mr', 'create', '--source-branch', 'feature']);
  });

  test("--pr never pushes to a branch's upstream", async () => {
    const { run, git } = open();
    git('config', 'push.default', 'upstream');
    git('config', 'branch.autoSetupMerge', 'inherit');
    const main = git('ls-remote', 'origin', 'main');
    git('switch', '--create', 'feature', '--track', 'origin/main');
    expect(await run('init', '--pr')).toMatchObject({ code: 0 });
    git('switch', 'main');
    expect(await run('plan', '--pr')).toMatchObject({ code: 0 });
    expect(git('ls-remote', 'origin', 'main')).toBe(main);
    expect(git('ls-remote', '--heads', 'origin')).toMatch(/heads\/feature\n[^]*heads\/outboxify\//);
  });

  test.each([
    ['dev', 'Ada <ada@example.org>'],
    ['team-blue', 'Bo <bo@example.org>'],
  ])('--pr leaves the shared branch %s alone', async (branch, author) => {
    const { run, git, calls } = open();
    git('switch', '--create', branch);
    git('commit', '--allow-empty', '--message=work', `--author=${author}`);
    git('push', 'origin', branch);
    const before = git('rev-parse', branch);
    expect(await run('init', '--pr')).toMatchObject({ code: 0 });
    expect([git('rev-parse', branch), git('rev-parse', `origin/${branch}`)]).toEqual([before, before]);
    expect(valueOf(calls()[0], '--base')).toBe(branch);
  });

  test.each([
    ['view', `echo '{"url":"https://example.org/pull/7","state":"OPEN","headRefName":"feature"}'`],
    [
      'create',
      `printf 'a pull request for branch "feature" into branch "main" already exists:\\nhttps://example.org/pull/7\\n' >&2; exit 1`,
    ],
  ])(
    "a second --pr on the user's branch names the open pull request, which 'gh pr %s' reports",
    async (verb, answer) => {
      const { run, git, bin } = open();
      git('switch', '--create', 'feature');
      await run('init', '--pr');
      writeFileSync(path.join(bin, 'gh'), `#!/bin/sh\n[ "$2" = ${verb} ] || exit 1\n${answer}\n`);
      expect(await run('plan', '--pr')).toMatchObject({
        code: 0,
        stderr: expect.stringContaining('Added to the open pull request: https://example.org/pull/7'),
      });
      expect(git('rev-parse', 'origin/feature')).toBe(git('rev-parse', 'HEAD'));
    },
  );

  test('--pr in a fork goes to the fork, unless gh has another default repository', async () => {
    const { run, git, calls } = open();
    git('config', 'remote.origin.pushurl', git('config', 'remote.origin.url'));
    git('config', 'remote.origin.url', 'https://github.example.org/ada/orders.git');
    git('remote', 'add', 'upstream', 'https://github.example.org/team/orders.git');
    await run('init', '--pr');
    git('switch', 'main');
    git('config', 'remote.upstream.gh-resolved', 'base');
    await run('plan', '--pr');
    expect(calls().map((call) => [valueOf(call, '--repo'), valueOf(call, '--head')])).toEqual([
      ['github.example.org/ada/orders', expect.stringMatching(/^outboxify\//)],
      ['github.example.org/team/orders', expect.stringMatching(/^ada:outboxify\//)],
    ]);
  });

  test('a single-branch clone opens a stacked pull request against the lower branch', async () => {
    const { run, git, calls } = open();
    git('remote', 'set-branches', 'origin', 'main');
    await run('init', '--pr');
    const lower = git('branch', '--show-current');
    expect((await run('plan', '--pr')).stderr).not.toContain(`Pushed '${lower}' too`);
    expect(valueOf(calls()[1], '--base')).toBe(lower);
  });

  test('a repository with commitlint gets a conventional message, which a proof finds again', async () => {
    const { run, git, cwd } = await withOutbox();
    writeFileSync(path.join(cwd, '.commitlintrc.json'), '{}');
    git('add', '.');
    git('commit', '--message=ci: check messages');
    git('push');
    await run(...place, '--branch');
    const lines = git('log', '-1', '--format=%B').split('\n');
    expect(lines[0]).toMatch(/^fix\(outbox\): dual-publish /);
    expect(lines.filter((line) => line.length > 100)).toEqual([]);
    const found = await findRewriteCommit(cwd, { name: 'OrderService.place', stage: 'dual-publish' }, null);
    expect(found?.hash).toBe(git('rev-parse', 'HEAD'));
    await run('migration', 'inbox', '--commit');
    expect(git('log', '-1', '--format=%s')).toMatch(/^fix\(inbox\): /);
  });

  test('what a hook formats and stages leaves the work tree clean', async () => {
    const { run, git, hook } = open();
    hook('for file in outboxify.json package.json; do echo >> $file; git add $file; done');
    expect(await run('init', '--commit')).toMatchObject({ code: 0 });
    expect(git('status', '--porcelain')).toBe('');
  });

  test('a commit that a hook rejects keeps its branch, change and message, and the printed command finishes it', async () => {
    const { run, git, cwd, env, hook } = await withOutbox();
    hook(
      'for check in 1 2 3 4; do echo passed >&2; done; grep -q approved src/order.service.ts || ! grep -q outboxEvent src/order.service.ts || { echo rejected >&2; exit 1; }',
    );
    writeFileSync(path.join(cwd, 'mine.txt'), '');
    git('add', 'mine.txt');

    const { code, stderr } = await run('rewrite', '--all', '--branch', '--allow-dirty');

    expect([code, stderr]).toEqual([2, expect.stringContaining('rejected')]);
    appendFileSync(path.join(cwd, 'src/order.service.ts'), '// approved\n');
    expect(spawnSync('sh', ['-c', /run: (.*)/.exec(stderr)[1]], { cwd: path.join(cwd, 'src'), env }).status).toBe(0);
    expect(git('log', '-1', '--format=%B', payBranch)).toMatch(/^outbox: dual-publish .*\n\nWhy:/);
    expect(git('status', '--porcelain')).toContain('A  mine.txt');
    expect(git('status', '--porcelain', 'src/outbox', '.outboxify')).toBe('');
  });

  test('a failed check leaves no branch and no file', async () => {
    const { run, git, cwd, state } = await withOutbox();
    const before = state();
    expect((await run(...place, '--branch', 'a..b')).stderr).toContain('not a valid branch name');
    git('push', 'origin', 'main:colleague');
    for (const name of ['colleague', 'develop'])
      expect((await run(...place, '--pr', '--branch', name)).stderr).toContain('is a shared branch');
    expect((await run('status', '--commit')).stderr).toContain("only with '--record'");
    expect(state()).toEqual(before);
    appendFileSync(path.join(cwd, 'src/outbox/index.ts'), '// mine\n');
    const { stdout } = await run(...place, '--branch', '--allow-dirty', '--format', 'json');
    expect(JSON.parse(stdout)).toMatchObject({ code: 'dirty-file', file: 'src/outbox/index.ts' });
    expect(git('branch')).toBe('* main');
  });

  test('a branch that would conflict is stacked, and a second run leaves both alone', async () => {
    const { all, git, calls } = await withOutbox();
    expect((await all('rewrite')).map(({ status }) => status)).toEqual(['ready', 'ready']);
    expect(await all('rewrite', '--pr')).toMatchObject([
      { status: 'stacked', branch: payBranch, stackedOn: prepareBranch },
      { status: 'stacked', branch: placeBranch, stackedOn: payBranch },
    ]);
    expect(calls().map((call) => valueOf(call, '--base'))).toEqual(['main', prepareBranch, payBranch]);
    expect(valueOf(calls()[2], '--body')).toContain(`Stacked on \`${payBranch}\``);
    expect(git('rev-parse', `${placeBranch}~`)).toBe(git('rev-parse', payBranch));
    const refs = git('for-each-ref');
    expect((await all('rewrite', '--pr')).map(({ status }) => status)).toEqual(['in-flight', 'in-flight']);
    expect([git('for-each-ref'), calls().length, git('branch', '--show-current')]).toEqual([refs, 3, 'main']);
  });

  test('a rewrite is stacked on the branch that adds its table', async () => {
    const { run, git, calls } = open();
    await run('migration', 'outbox', '--branch', 'table');
    git('switch', 'main');
    expect((await run(...place, '--pr')).stderr).toContain("Stacked on 'table'");
    expect(valueOf(calls()[0], '--base')).toBe('table');
    expect(git('rev-parse', 'origin/table')).toBe(git('rev-parse', `${placeBranch}~`));
  });

  test('a change that conflicts and cannot be stacked gets no branch', async () => {
    const { run, git, cwd } = await withOutbox();
    git('switch', '--create', 'outboxify/other');
    writeFileSync(path.join(cwd, 'src/order.service.ts'), 'export class OrderService {}\n');
    git('commit', '--all', '--message=other');
    git('switch', 'main');
    const { stdout } = await run(...place, '--pr', '--format', 'json');
    expect(JSON.parse(stdout)).toMatchObject({ outcome: 'refused', reasons: [{ code: 'branch-conflict' }] });
    expect(git('branch')).toBe('* main\n  outboxify/other');
  });

  test('Ctrl-C ends --all on the starting branch', async () => {
    const { git, cwd, env, hook } = await withOutbox();
    hook('kill -INT "$OUTBOXIFY_PID"');
    const command = ['-c', 'OUTBOXIFY_PID=$$ exec "$@"', 'sh', process.execPath, installedBin()];
    const { status } = spawnSync('sh', [...command, 'rewrite', '--all', '--branch'], { cwd, env });
    expect(status).toBe(130);
    expect([git('branch'), git('status', '--porcelain')]).toEqual([`* main\n  ${prepareBranch}`, '']);
  });

  test('the branches of Symfony handlers and subscribers merge', async () => {
    const cwd = temporaryProject({});
    cpSync('fixtures/apps/hotel', cwd, { recursive: true });
    const { run, all, git } = open(cwd);
    for (const table of ['outbox', 'inbox']) await run('migration', table, '--commit');
    const rows = [...(await all('rewrite', '--branch', '--max', '2')), ...(await all('inbox', '--branch'))];
    const branches = rows.flatMap(({ branch }) => branch ?? []);
    expect(new Set(rows.map(({ name }) => name)).size).toBe(rows.length);
    expect(branches.length).toBeGreaterThan(3);
    for (const branch of branches.toReversed()) git('merge', '--no-edit', branch);
  });
});

test.each([
  ['https://ada:secret@github.com/team/shop.git', 'https://github.com/team/shop/compare/main...o/a%23b?expand=1'],
  ['git@github.com-work:team/shop.git', 'https://github.com/team/shop/compare/main...o/a%23b?expand=1'],
  [
    'ssh://git@gitlab.example.org:2222/a/b/shop.git',
    'https://gitlab.example.org/a/b/shop/-/merge_requests/new?merge_request%5Bsource_branch%5D=o%2Fa%23b&merge_request%5Btarget_branch%5D=main',
  ],
  ['git@bitbucket.org:team/shop', 'https://bitbucket.org/team/shop/pull-requests/new?source=o%2Fa%23b&dest=main'],
  ['/srv/github/shop.git', null],
])('the compare link of %s', (remote, link) => {
  expect(compareLink(remote, { head: 'o/a#b', base: 'main' })).toBe(link);
});

test("a project's text cannot end its code span or block in a description", () => {
  const body = pullRequestBody({
    subject: '',
    branch: '',
    sections: (quote) => [{ title: 'A', lines: [quote('`@team\n/close')], block: ['```'] }],
  });
  expect(body).toBe('## A\n\n- `` `@team /close ``\n\n````text\n```\n````');
});
