import { chmodSync, cpSync, existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { orderProject, safeProject } from '../cli/project.js';
import { outboxify, withoutOrigin } from '../cli/run.js';
import { commitAll, copyOfWorkTree, git, npm, pack, run, userEnvironment } from '../pack/install.js';
import { temporaryProject } from '../project.js';
import { hasTool } from '../tool.js';
import { findActionlint, runGitlabJob, runSteps, type JobResult, type Step } from '../services/cli/ci-runner.js';

const workflowFile = '.github/workflows/outboxify.yml';
const gitlabFile = '.gitlab/outboxify.gitlab-ci.yml';
const slow = 600_000;
const actionlint = await findActionlint();
const canLint = hasTool(actionlint, 'Linting the generated workflow');
const canRun = hasTool('bash', 'Running the generated CI jobs') && hasTool('jq', 'The stand-in for gh');

const read = (root: string, file: string): string => readFileSync(path.join(root, file), 'utf8');

let tarball = '';
let databaseUrl = '';
/** A database that hangs up at once: it shows that the check got the secret, and makes it fail with exit code 2. */
const database = createServer((socket) => socket.destroy());

beforeAll(async () => {
  ({ tarball } = await pack(temporaryProject({})));
  await new Promise<void>((resolve) => database.listen(0, '127.0.0.1', resolve));
  databaseUrl = `postgres://ci:sesame@127.0.0.1:${(database.address() as AddressInfo).port}/orders`;
});
afterAll(() => void database.close());

/** Returns a repository whose main branch has no finding, depends on the tarball and has the generated job. */
async function repositoryWith(
  provider: 'github' | 'gitlab',
  lockCommand: string | null,
  source = tarball,
): Promise<string> {
  const devDependencies = lockCommand === null ? {} : { outboxify: 'file:vendor/outboxify.tgz' };
  const root = temporaryProject({
    ...safeProject,
    'package.json': JSON.stringify({ name: 'orders', devDependencies }),
    'outboxify.json': '{}\n',
    '.gitignore': 'node_modules\n.yarn\n.pnp.*\n',
  });
  cpSync(source, path.join(root, 'vendor/outboxify.tgz'));
  if (lockCommand !== null) {
    const env = { ...userEnvironment, YARN_ENABLE_IMMUTABLE_INSTALLS: 'false' };
    const { code, stdout, stderr } = await run('sh', ['-c', lockCommand], { cwd: root, env });
    expect(code, stdout + stderr).toBe(0);
  }
  const generate = ['ci', '--provider', provider, '--secret', 'ORDERS_URL', '--write'];
  expect(await outboxify(generate, { cwd: root, env: withoutOrigin })).toMatchObject({ code: 0 });
  git(root, 'init', '--quiet', '--initial-branch=main');
  commitAll(root);
  return root;
}

/** Packs an outboxify that only starts this checkout's: it tests an install command without installing our dependencies. */
async function packLauncher(): Promise<string> {
  const folder = temporaryProject({
    'package.json': JSON.stringify({ name: 'outboxify', version: '0.0.0', bin: 'start.mjs' }),
    'start.mjs': `#!/usr/bin/env node\nawait import('${pathToFileURL('bin/outboxify.js').href}');\n`,
  });
  await npm(['pack'], folder);
  return path.join(folder, 'outboxify-0.0.0.tgz');
}

/** Returns a fresh clone, on a branch of its own. */
function checkOut(origin: string): string {
  const clone = temporaryProject({});
  git(clone, 'clone', '--quiet', origin, '.');
  git(clone, 'switch', '--quiet', '--create', 'feature');
  return clone;
}

/** Commits a new dual write, and a baseline that accepts it: the job has to use the baseline of the base branch. */
async function addRegression(root: string): Promise<void> {
  writeFileSync(path.join(root, 'src/order.service.ts'), orderProject['src/order.service.ts'] ?? '');
  expect(await outboxify(['check', '--update-baseline'], { cwd: root })).toMatchObject({ code: 0 });
  git(root, 'add', 'src', '.outboxify');
  git(root, 'commit', '--quiet', '--message=Add a dual write');
}

function expectExit({ code, log }: JobResult, expected: number): void {
  expect(code, log).toBe(expected);
}

function sarifResults(file: string | undefined): readonly unknown[] {
  return (JSON.parse(readFileSync(file ?? '', 'utf8')) as { runs: [{ results: unknown[] }] }).runs[0].results;
}

/** Records which Node programs start with the secret or the token in their environment. */
function watchSecrets(): { readonly env: NodeJS.ProcessEnv; programs(): readonly string[] } {
  const folder = temporaryProject({
    seen: '',
    'watch.cjs': `if (/sesame|the-token/.test(JSON.stringify(process.env)))
      require('fs').appendFileSync(__dirname + '/seen', require('path').parse(process.argv[1] ?? 'node').name + '\\n');`,
  });
  return {
    env: { NODE_OPTIONS: `--require ${path.join(folder, 'watch.cjs')}` },
    programs: () => [...new Set(read(folder, 'seen').split('\n').filter(Boolean))],
  };
}

interface Comment {
  readonly id: number;
  readonly user: { readonly login: string };
  readonly body: string;
}

/** A stand-in for `gh api` that keeps the comments of pull request 7 in a file. */
function stubGh(comments: readonly Comment[]): { readonly env: NodeJS.ProcessEnv; comments(): readonly Comment[] } {
  const folder = temporaryProject({
    'comments.json': JSON.stringify(comments),
    gh: `#!/bin/bash
set -eu
file="$(dirname "$0")/comments.json"
[ "$GH_TOKEN" = the-token ]
change() { updated=$(jq --arg body "$(cat)" "$1" "$file"); printf '%s' "$updated" > "$file"; }
case "$*" in
  'api repos/acme/orders/issues/7/comments --paginate --jq '*) jq -r "$5" "$file" ;;
  'api repos/acme/orders/issues/7/comments --method POST --field body=@- --silent')
    change '. + [{id: (length + 1), user: {login: "github-actions[bot]"}, body: $body}]' ;;
  'api repos/acme/orders/issues/comments/'*' --method PATCH --field body=@- --silent')
    change "map(if .id == \${2##*/} then .body = \\$body else . end)" ;;
  *) echo "unexpected: gh $*" >&2; exit 1 ;;
esac
`,
  });
  chmodSync(path.join(folder, 'gh'), 0o755);
  return {
    env: { PATH: `${folder}${path.delimiter}${userEnvironment['PATH']}` },
    comments: () => JSON.parse(read(folder, 'comments.json')) as Comment[],
  };
}

function runWorkflow(cwd: string, { env = {}, secret = '', install = true }): Promise<JobResult> {
  const { jobs } = parse(read(cwd, workflowFile)) as { jobs: { check: { env?: Step['env']; steps: Step[] } } };
  const steps = jobs.check.steps
    .filter(({ name }) => install || name !== 'Install dependencies')
    .map((step) => ({ ...step, env: { ...jobs.check.env, ...step.env } }));
  const context = {
    'github.base_ref': 'main',
    'github.token': 'the-token',
    'github.repository': 'acme/orders',
    'github.event.pull_request.number': '7',
    'github.event.pull_request.head.repo.full_name': 'acme/orders',
    'secrets.ORDERS_URL': secret,
  };
  return runSteps(steps, { cwd, env, context });
}

describe.skipIf(!canRun)('the GitHub workflow', () => {
  test(
    'with npm: passes a clean branch, fails a regression, and keeps one comment of its own',
    { timeout: slow },
    async () => {
      const clone = checkOut(await repositoryWith('github', 'npm install --package-lock-only'));
      const others = [
        { id: 1, user: { login: 'github-actions[bot]' }, body: 'Coverage is 91%.' },
        { id: 2, user: { login: 'kim' }, body: '<!-- outboxify -->\nA pasted report.' },
      ];
      const gh = stubGh(others);
      const watch = watchSecrets();
      const env = { ...gh.env, ...watch.env };

      const broken = await runWorkflow(clone, { env, secret: databaseUrl });
      expectExit(broken, 2);
      expect(broken.log).not.toContain('sesame');
      expect(broken.uploaded).toBeUndefined();
      expect(watch.programs()).toEqual(['outboxify']);

      const clean = await runWorkflow(clone, { env, install: false });
      expectExit(clean, 0);
      expect(sarifResults(clean.uploaded)).toEqual([]);
      expect(gh.comments()).toEqual(others);

      await addRegression(clone);
      const regression = await runWorkflow(clone, { env, install: false });
      expectExit(regression, 1);
      expect(regression.log).toContain('OrderService.place');
      expect(sarifResults(regression.uploaded)).toHaveLength(1);
      expect(gh.comments()).toMatchObject([...others, { body: expect.stringContaining('OrderService.place') }]);

      git(clone, 'revert', '--no-edit', 'HEAD');
      expectExit(await runWorkflow(clone, { env, install: false }), 0);
      expect(gh.comments()).toMatchObject([...others, { body: expect.stringContaining('passes') }]);
      expect(git(clone, 'status', '--porcelain')).toBe('');
    },
  );

  test.for([
    { manager: 'Yarn 1', lock: 'npx --yes yarn@1 install --ignore-scripts --prefer-offline' },
    { manager: 'Yarn 4', lock: 'npx --yes --package @yarnpkg/cli-dist@4 yarn install --mode=update-lockfile' },
  ])('with $manager: installs from the lockfile and finds a regression', { timeout: slow }, async ({ lock }) => {
    // Yarn 1 caches a tarball by its path, and would install the launcher of another checkout.
    const cache = temporaryProject({});
    const clone = checkOut(
      await repositoryWith('github', `YARN_CACHE_FOLDER='${cache}' ${lock}`, await packLauncher()),
    );
    await addRegression(clone);
    const result = await runWorkflow(clone, { env: { ...stubGh([]).env, YARN_CACHE_FOLDER: cache } });
    expectExit(result, 1);
    expect(sarifResults(result.uploaded)).toHaveLength(1);
  });

  test('says what to do when the project does not depend on outboxify, or has no package.json', async () => {
    const clone = checkOut(await repositoryWith('github', null));
    const stopped = { code: 2, log: expect.stringMatching(/^outboxify is not a dependency[^\n]*\n$/) };
    expect(await runWorkflow(clone, {})).toMatchObject(stopped);
    rmSync(path.join(clone, 'package.json'));
    expect(await runWorkflow(clone, {})).toMatchObject(stopped);
  });
});

describe.skipIf(!canRun)('the GitLab job', () => {
  test('with pnpm: passes a clean branch, fails a regression, and changes no file', { timeout: slow }, async () => {
    const origin = await repositoryWith('gitlab', 'npx --yes pnpm@10 install --lockfile-only');
    const cwd = checkOut(origin);
    const job = read(cwd, gitlabFile);
    const watch = watchSecrets();
    const branch = { CI_DEFAULT_BRANCH: 'main', NODE_ENV: 'production' };
    const mergeRequest = { CI_DEFAULT_BRANCH: 'other', CI_MERGE_REQUEST_TARGET_BRANCH_NAME: 'main' };
    const report = ({ uploaded = '' }: JobResult): unknown => JSON.parse(readFileSync(uploaded, 'utf8'));

    const secrets = { ORDERS_URL: databaseUrl, ...watch.env };
    expectExit(await runGitlabJob(job, { cwd, env: { ...branch, ...secrets }, install: true }), 2);
    expect(watch.programs()).toEqual(['outboxify']);

    const clean = await runGitlabJob(job, { cwd, env: branch, install: false });
    expectExit(clean, 0);
    expect(report(clean)).toEqual([]);

    // What main has accepted since the branch left it does not count for the branch.
    await addRegression(origin);
    await addRegression(cwd);
    git(cwd, 'commit', '--quiet', '--amend', '--message=Add the same dual write');
    const regression = await runGitlabJob(job, { cwd, env: mergeRequest, install: false });
    expectExit(regression, 1);
    expect(regression.log).toContain('OrderService.place');
    expect(report(regression)).toMatchObject([{ location: { path: 'src/order.service.ts' } }]);
    expect(git(cwd, 'status', '--porcelain', '--untracked-files=no')).toBe('');
  });
});

describe.skipIf(!canRun)('the action', () => {
  test(
    'runs its own checkout on its own Node: passes a clean branch and fails a regression',
    { timeout: slow },
    async () => {
      const cwd = checkOut(await repositoryWith('github', null));
      const actionPath = copyOfWorkTree();
      const action = parse(read(actionPath, 'action.yml')) as { runs: { steps: Step[] } };
      const watch = watchSecrets();
      const jobTools = temporaryProject({ node: '#!/bin/sh\necho "the Node of the job"; exit 9' });
      chmodSync(path.join(jobTools, 'node'), 0o755);
      const PATH = `${jobTools}${path.delimiter}${userEnvironment['PATH']}`;
      const runAction = (steps: readonly Step[], url: string): Promise<JobResult> =>
        runSteps(steps, {
          cwd,
          env: { ...watch.env, PATH, SET_UP_NODE: path.dirname(process.execPath) },
          context: {
            'steps.build.outputs.node': process.execPath,
            'github.action_path': actionPath,
            'inputs.version': '0.1.0',
            'inputs.working-directory': '.',
            'inputs.base': 'origin/main',
            'inputs.database-url': url,
          },
        });
      const check = action.runs.steps.filter(({ id }) => id === 'check');

      const first = await runAction([...action.runs.steps, { if: '!cancelled()', run: 'node' }], databaseUrl);
      expectExit(first, 2);
      expect(first.log).toMatch(/the Node of the job\n$/);
      expect(watch.programs()).toEqual(['outboxify']);
      expect(existsSync(path.join(cwd, 'node_modules'))).toBe(false);
      expectExit(await runAction(check, ''), 0);

      await addRegression(cwd);
      const regression = await runAction(check, '');
      expectExit(regression, 1);
      expect(sarifResults(regression.outputs['steps.check.outputs.sarif'])).toHaveLength(1);
    },
  );
});

describe.skipIf(!canLint)('actionlint accepts the workflow', () => {
  const theirs = (runner: string, node: string): string =>
    `jobs:\n  test:\n    runs-on: ${runner}\n    steps:\n      - uses: actions/checkout@releases/v4\n      - uses: actions/setup-node@${node}\n`;

  test.for<{ name: string; files: Record<string, string> }>([
    { name: 'of a project without workflows', files: {} },
    { name: 'on Windows', files: { '.github/workflows/ci.yml': theirs('windows-latest', 'v4'), 'yarn.lock': '' } },
    { name: 'with pnpm', files: { '.github/workflows/ci.yml': theirs('ubuntu-24.04', 'v5'), 'pnpm-lock.yaml': '' } },
  ])('$name', async ({ files }) => {
    const cwd = temporaryProject({ 'package.json': '{}', ...files });
    await outboxify(['ci', '--provider', 'github', '--secret', 'ORDERS_URL', '--write'], { cwd });
    // actionlint passes the scripts to shellcheck, which conda-forge installs beside it.
    const env = { ...userEnvironment, PATH: `${userEnvironment['PATH']}${path.delimiter}${path.dirname(actionlint)}` };
    expect(await run(actionlint, [workflowFile], { cwd, env })).toEqual({ code: 0, stdout: '', stderr: '' });
  });
});
