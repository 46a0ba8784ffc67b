import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { validateAction, validateWorkflow } from '@action-validator/core';
import { afterEach, describe, expect, it, test, vi } from 'vitest';
import { parse } from 'yaml';
import { databaseFlag } from '../../src/cli/ci/github.js';
import { templateStyle } from '../../src/cli/ci/gitlab.js';
import { runCi } from '../../src/cli/ci/index.js';
import { readInstallation } from '../../src/cli/ci/install.js';
import type { CiOptions } from '../../src/cli/options.js';
import { temporaryProject } from '../project.js';

// The jobs of a linked checkout are tested in linked.test.ts.
vi.mock('../../src/cli/ci/checkout.js', () => ({ readCheckout: () => null }));

const workflow = '.github/workflows/outboxify.yml';
const template = '.gitlab/outboxify.gitlab-ci.yml';
const printed = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
const warned = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
afterEach(() => vi.clearAllMocks());

async function ci(
  files: Readonly<Record<string, string>>,
  options: Partial<CiOptions> = {},
): Promise<{ code: number; read(file: string): string | null; root: string }> {
  const root = temporaryProject({ 'package.json': '{"name":"shop"}', ...files });
  const code = await runCi({ cwd: root, quiet: true, write: true, ...options });
  return {
    code,
    root,
    read: (file) => (existsSync(path.join(root, file)) ? readFileSync(path.join(root, file), 'utf8') : null),
  };
}

const theirs = `name: CI
on: [push]
jobs:
  test:
    runs-on: self-hosted
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4 # kept current by a bot
        with:
          node-version: "28.x"
`;

describe('the workflow for GitHub', () => {
  it('is one that GitHub takes, with actions pinned to commits', async () => {
    const { read } = await ci({}, { provider: 'github' });
    const text = read(workflow) ?? '';
    expect(validateWorkflow(text).errors).toEqual([]);
    expect([...text.matchAll(/uses: (\S+)/g)].map(([, use = '']) => use)).toEqual([
      expect.stringMatching(/^actions\/checkout@[\da-f]{40}$/),
      expect.stringMatching(/^actions\/setup-node@[\da-f]{40}$/),
      expect.stringMatching(/upload-sarif@[\da-f]{40}$/),
    ]);
    // What comes from a pull request is a variable of the shell, never part of the script.
    expect(
      (parse(text) as { jobs: { check: { steps: { run?: string }[] } } }).jobs.check.steps
        .map(({ run = '' }) => run)
        .join('\n'),
    ).not.toContain('${{');
  });

  it('takes over runner, actions and version of Node from those that are there', async () => {
    const { read } = await ci({ '.github/workflows/ci.yml': theirs });
    const text = read(workflow) ?? '';
    expect(validateWorkflow(text).errors).toEqual([]);
    expect(text).toContain('runs-on: self-hosted');
    expect(text).toContain('uses: actions/checkout@v4\n');
    expect(text).toContain('uses: actions/setup-node@v4 # kept current by a bot');
    expect(text).toContain('node-version: "28"');
  });

  it('keeps a branch as the version of an action, and runs in bash on Windows', async () => {
    const windows = theirs.replace('self-hosted', 'windows-latest').replace('checkout@v4', 'checkout@releases/v4');
    const { read } = await ci({ '.github/workflows/ci.yml': windows });
    expect(read(workflow)).toContain('uses: actions/checkout@releases/v4\n');
    expect(parse(read(workflow) ?? '')).toMatchObject({
      permissions: { actions: 'read' },
      jobs: { check: { 'runs-on': 'windows-latest', defaults: { run: { shell: 'bash' } } } },
    });
  });

  it('turns off the cache of setup-node 5, which fails while pnpm is not installed', async () => {
    const { read } = await ci({ '.github/workflows/ci.yml': theirs.replace('setup-node@v4', 'setup-node@v5') });
    expect(read(workflow)).toContain('package-manager-cache: false');
  });

  it('keeps no version of Node that outboxify does not run on', async () => {
    const { read } = await ci({ '.github/workflows/ci.yml': theirs.replace('28.x', '18.x') });
    expect(read(workflow)).toContain('node-version: "26"');
  });

  it('checks a database by the name of a secret, and takes no connection string', async () => {
    const { read } = await ci({}, { provider: 'github', secret: 'ORDERS_URL' });
    expect(read(workflow)).toContain('DATABASE_URL: ${{ secrets.ORDERS_URL }}');
    expect(validateWorkflow(read(workflow) ?? '').errors).toEqual([]);
    await expect(ci({}, { provider: 'github', secret: 'postgres://me:sesame@host/db' })).rejects.toMatchObject({
      code: 'bad-secret-name',
      message: expect.not.stringContaining('sesame'),
    });
  });

  it('is written over by a second run, and nothing else is', async () => {
    const { root } = await ci({}, { provider: 'github' });
    printed.mockClear();
    expect(await runCi({ cwd: root, quiet: true, write: true, provider: 'github', format: 'json' })).toBe(0);
    expect(JSON.parse(String(printed.mock.calls[0]?.[0]))).toMatchObject({ outcome: 'nothing-to-do' });
    const foreign = await ci({ [workflow]: theirs });
    expect(foreign.code).toBe(1);
    expect(foreign.read(workflow)).toBe(theirs);
  });

  it('is a patch without --write', async () => {
    const { read } = await ci({}, { provider: 'github', write: false });
    expect(read(workflow)).toBeNull();
    expect(String(printed.mock.calls[0]?.[0])).toContain(`+++ b/${workflow}`);
  });
});

describe('the job for GitLab', () => {
  it('has image and stage of the others, and is told how to include', async () => {
    const { read } = await ci({
      '.gitlab-ci.yml':
        'stages:\n  - build\n  - test\n\nunit:\n  image: registry.acme.test/node:26.3\n  script: npm test\n',
    });
    expect(parse(read(template) ?? '')).toMatchObject({
      outboxify: { stage: 'test', image: 'registry.acme.test/node:26.3' },
    });
    expect(read('.gitlab-ci.yml')).not.toContain('outboxify');
  });

  it.each([
    ['stages: [pre-build, unit-test, deploy]', 'pre-build'],
    ['stages:\n  # in order\n  - .pre\n  - "static: analysis" # fast\n  - deploy', 'static: analysis'],
    ['unit:\n  script: !reference [.setup, script]', undefined],
  ])('is in a stage that exists: %j', async (pipeline, stage) => {
    const { read } = await ci({ '.gitlab-ci.yml': pipeline });
    expect(parse(read(template) ?? '').outboxify.stage).toBe(stage);
  });

  const event = '$CI_PIPELINE_SOURCE == "merge_request_event"';
  it.each([
    ['unit:\n  script: npm test # not for merge_request_event', false],
    [`workflow:\n  rules:\n    - if: ${event}\n      when: never\n    - when: always`, false],
    [`docs:\n  rules:\n    - if: ${event}\n      changes: [docs/*]`, false],
    [`workflow:\n  rules:\n    - if: ${event}`, true],
    ['unit:\n  rules:\n    - if: $CI_COMMIT_TAG || $CI_MERGE_REQUEST_IID', true],
    ['unit:\n  only: [merge_requests]', true],
  ])('asks for a merge request pipeline only if the project does: %j', async (pipeline, expected) => {
    const { read } = await ci({ '.gitlab-ci.yml': pipeline });
    const { rules } = parse(read(template) ?? '').outboxify;
    expect(rules !== undefined).toBe(expected);
    if (expected) expect(rules).toContainEqual({ if: '$CI_COMMIT_BRANCH == $CI_DEFAULT_BRANCH' });
  });
});

describe('the install step', () => {
  const manifest = (outboxify: string, packageManager?: string): { 'package.json': string } => ({
    'package.json': JSON.stringify({ packageManager, devDependencies: { outboxify } }),
  });
  const tarball = 'file:vendor/outboxify-0.1.0.tgz';
  const locked = { 'package-lock.json': '{"packages": {"node_modules/outboxify": {}}}' };

  test.each([
    [{ ...manifest(tarball), ...locked }, /^npm ci .*--ignore-scripts$/],
    [{ ...manifest('git+https://example.com/outboxify.git'), ...locked }, /^npm ci --include=dev --allow-git=root$/],
    [{ ...manifest('acme/outboxify#v1'), ...locked }, / --allow-git=root$/],
    [{ ...manifest('https://example.com/outboxify.tgz'), ...locked }, / --ignore-scripts --allow-remote=all$/],
    [{ ...manifest('acme/outboxify'), ...locked, '.npmrc': 'allow-git=all' }, /^npm ci --include=dev$/],
    [{ ...manifest('acme/outboxify'), 'package-lock.json': '"resolved": "git+a" "resolved": "git+b"' }, /-git=all$/],
    [{ ...manifest(tarball), 'pnpm-lock.yaml': "lockfileVersion: '6.0'" }, / pnpm@8 /],
    [{ ...manifest(tarball, 'pnpm@9.15.0+sha512.0a'), ...locked, 'pnpm-lock.yaml': '' }, / pnpm@9\.15\.0 /],
    [{ ...manifest(tarball, 'npm@11.0.0'), ...locked, 'yarn.lock': '' }, /^npm ci/],
    [{ ...manifest(tarball), 'yarn.lock': '__metadata:\n  version: 6\n' }, /cli-dist@3 /],
  ])('follows the manifest and the lockfile: %j', (files, command) => {
    expect(readInstallation(temporaryProject(files)).command).toMatch(command);
  });

  test.each([
    [{ ...manifest(tarball), ...locked }, []],
    [{ 'composer.json': '{}' }, ['not-a-dependency']],
    [{ 'package.json': '{}' }, ['not-a-dependency']],
    [manifest(tarball), ['not-in-lockfile']],
    [{ ...manifest('^0.1.0'), ...locked }, ['registry-dependency']],
    [{ ...manifest('file:../outboxify-0.1.0.tgz'), ...locked }, ['local-dependency']],
    [{ ...manifest('git+file:///src/outboxify'), ...locked }, ['local-dependency']],
  ])('writes the job, and warns of what keeps it from working: %j', async (files, codes) => {
    const cwd = temporaryProject(files);
    expect(await runCi({ cwd, quiet: true, write: true, provider: 'github', format: 'json' })).toBe(0);
    expect(JSON.parse(String(printed.mock.calls[0]?.[0]))).toMatchObject({
      outcome: 'written',
      reasons: codes.map((code) => ({ code })),
    });
    expect(warned).toHaveBeenCalledTimes(codes.length);
  });
});

test.each([
  ['node:16-alpine', 'node:26'],
  ['node:20.11-bookworm', 'node:26-bookworm'],
  ['node:lts-slim', 'node:lts'],
  ['node:26.4', 'node:26.4'],
])('the job for GitLab has a Node that runs outboxify, and git: %s', (theirImage, image) => {
  expect(templateStyle(`unit:\n  image: ${theirImage}\n`).image).toBe(image);
});

test('where a secret is not given to a run, no database is checked', () => {
  const flags = (env: NodeJS.ProcessEnv): string =>
    execFileSync('sh', ['-c', `printf '[%s]' check${databaseFlag('DATABASE_URL')}`], { env, encoding: 'utf8' });
  expect(flags({ DATABASE_URL: '' })).toBe('[check]');
  expect(flags({ DATABASE_URL: 'postgres://a b' })).toBe('[check][--db][postgres://a b]');
});

describe('where the repository is', () => {
  it('is asked for when nothing tells, or both do', async () => {
    await expect(ci({})).rejects.toMatchObject({ code: 'provider-needed' });
    await expect(ci({ '.gitlab-ci.yml': '', '.github/workflows/ci.yml': theirs })).rejects.toMatchObject({
      code: 'provider-needed',
    });
  });
});

describe('the action', () => {
  it('is one that GitHub takes, with the inputs of the release', () => {
    const text = readFileSync('action.yml', 'utf8');
    expect(validateAction(text).errors).toEqual([]);
    const action = parse(text) as { inputs: object; runs: { steps: { run: string }[] } };
    expect(Object.keys(action.inputs)).toEqual(['version', 'working-directory', 'base', 'database-url']);
    expect(action.runs.steps.map(({ run }) => run).join('\n')).not.toContain('${{');
  });
});

describe.skipIf(process.platform === 'win32')('--prove', () => {
  const prove = `A="$B" npm test -- -t 'a: b' # \`c\` $(d) \\ && e`;

  function argumentsOf(script: string, env: object): string[] {
    const cwd = temporaryProject({ 'node_modules/.bin/outboxify': '#!/bin/sh\nprintf "%s\\n" "$@"' });
    chmodSync(path.join(cwd, 'node_modules/.bin/outboxify'), 0o755);
    return execFileSync('/bin/sh', ['-c', script], { cwd, env: { ...env }, encoding: 'utf8' })
      .trimEnd()
      .split('\n');
  }

  test('on GitHub the command arrives as typed, in a job without the secret', async () => {
    const text = (await ci({}, { provider: 'github', prove, secret: 'LIVE' })).read(workflow) ?? '';
    expect(validateWorkflow(text).errors).toEqual([]);
    const job = parse(text).jobs.prove;
    expect(argumentsOf(job.steps.at(-1).run, job.steps.at(-1).env)).toEqual(['prove', '--', prove]);
    expect(job.permissions).toEqual({ contents: 'read' });
    expect(JSON.stringify(job)).not.toMatch(/LIVE|ignore-scripts/);
    const { read } = await ci({}, { provider: 'github', prove: 'echo ${{ github.head_ref }}' });
    expect(read(workflow)).not.toContain('${{ github.head_ref');
  });

  test('on GitLab too', async () => {
    const job = parse((await ci({}, { provider: 'gitlab', prove, secret: 'LIVE' })).read(template) ?? '')[
      'outboxify-prove'
    ];
    const script = [job.before_script[0], ...job.script, 'echo "${LIVE-hidden}"'].join('\n');
    expect(argumentsOf(script, { LIVE: 'url' })).toEqual(['prove', '--', prove, 'hidden']);
  });

  test.each(['', '--write', 'a\nb'])('rejects %j', async (command) => {
    await expect(ci({}, { provider: 'github', prove: command })).rejects.toThrow('a test command of one line');
  });
});
