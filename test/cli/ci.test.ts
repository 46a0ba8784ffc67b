import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { validateAction, validateWorkflow } from '@action-validator/core';
import { afterEach, describe, expect, it, test, vi } from 'vitest';
import { parse } from 'yaml';
import { databaseFlag } from '../../src/cli/ci/github.js';
import { templateStyle } from '../../src/cli/ci/gitlab.js';
import { runCi } from '../../src/cli/ci/index.js';
import type { CiOptions } from '../../src/cli/options.js';
import { version } from '../../src/workspace/package.js';
import { temporaryProject } from '../project.js';

const workflow = '.github/workflows/outboxify.yml';
const template = '.gitlab/outboxify.gitlab-ci.yml';
const printed = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
afterEach(() => printed.mockClear());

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
          node-version: "20.x"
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
    expect(text).toContain(
      `npx --yes outboxify@${version()} check --base "origin/$BASE" --format sarif > outboxify.sarif`,
    );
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
    expect(text).toContain('node-version: "20"');
  });

  it('keeps no version of Node that outboxify does not run on', async () => {
    const { read } = await ci({ '.github/workflows/ci.yml': theirs.replace('20.x', '18.x') });
    expect(read(workflow)).toContain('node-version: "22"');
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
        'stages:\n  - build\n  - test\n\nunit:\n  image: registry.acme.test/node:20.19\n  script: npm test\n',
    });
    expect(parse(read(template) ?? '')).toEqual({
      outboxify: {
        stage: 'test',
        image: 'registry.acme.test/node:20.19',
        rules: [{ if: "$CI_PIPELINE_SOURCE == 'merge_request_event'" }],
        variables: { GIT_DEPTH: 0 },
        script: [
          expect.stringContaining('git fetch'),
          expect.stringContaining(
            `npx --yes outboxify@${version()} check --base "origin/$CI_MERGE_REQUEST_TARGET_BRANCH_NAME" --format gitlab > outboxify.json`,
          ),
        ],
        artifacts: { when: 'always', reports: { codequality: 'outboxify.json' } },
      },
    });
    expect(read('.gitlab-ci.yml')).not.toContain('outboxify');
  });
});

test.each([
  ['node:16-alpine', 'node:22'],
  ['node:20.11-bookworm', 'node:20-bookworm'],
  ['node:lts-slim', 'node:lts'],
  ['node:22.4', 'node:22.4'],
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
  it('is one that GitHub takes, and runs this version', () => {
    const text = readFileSync('action.yml', 'utf8');
    expect(validateAction(text).errors).toEqual([]);
    const action = parse(text) as { inputs: { version: { default: string } }; runs: { steps: { run: string }[] } };
    expect(action.inputs.version.default).toBe(version());
    expect(action.runs.steps.map(({ run }) => run).join('\n')).not.toContain('${{');
  });
});
