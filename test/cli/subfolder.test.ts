import { mkdirSync, readdirSync, readFileSync, symlinkSync } from 'node:fs';
import path from 'node:path';
import { validateWorkflow } from '@action-validator/core';
import { expect, test, vi } from 'vitest';
import { parse } from 'yaml';
import { commitAll, git } from '../pack/install.js';
import { temporaryProject } from '../project.js';
import { runGitlabJob } from '../services/cli/ci-runner.js';
import { outboxify } from './in-process.js';

vi.mock('../../src/cli/ci/checkout.js', () => ({ readCheckout: () => null }));

const orders = `const { Pool } = require('pg');
const { Queue } = require('bullmq');
exports.place = async function place(id) {
  await new Pool().query('INSERT INTO orders VALUES ($1)', [id]);
  await new Queue('mail').add('placed', { id });
};
`;

/** Returns a repository with a service in each of these folders. */
function createRepository(...folders: string[]): string {
  const manifest = JSON.stringify({ dependencies: { pg: '8', bullmq: '5' }, devDependencies: { outboxify: 'a.tgz' } });
  const files = folders.flatMap((folder) => [
    [`${folder}/package.json`, manifest],
    [`${folder}/src/orders.js`, orders],
  ]);
  const top = temporaryProject({ '.gitignore': 'node_modules\n', ...Object.fromEntries(files) });
  git(top, 'init', '--quiet', '--initial-branch=main');
  commitAll(top);
  return top;
}

test('reports for a code host name files from the top of the repository', async () => {
  const cwd = path.join(createRepository('apps/shop'), 'apps/shop');
  for (const command of ['scan', 'check'])
    for (const format of ['sarif', 'github', 'gitlab']) {
      const { stdout } = await outboxify([command, '--format', format], { cwd });
      const files = stdout.match(/(?<="uri": "|"path": "|file=)[^",]+/g);
      expect(new Set(files), `${command} as ${format}`).toEqual(new Set(['apps/shop/src/orders.js']));
    }
});

test('each folder gets a workflow of its own, where GitHub reads it', async () => {
  const top = createRepository('apps/shop', 'mail');
  for (const folder of ['apps/shop', 'mail', 'apps/shop', 'mail'])
    await outboxify(['ci', '--provider', 'github', '--write'], { cwd: path.join(top, folder) });

  const workflows = readdirSync(path.join(top, '.github/workflows')).map((file) => {
    const text = readFileSync(path.join(top, '.github/workflows', file), 'utf8');
    expect(validateWorkflow(text).errors).toEqual([]);
    const { name, jobs } = parse(text);
    return [file, name, jobs.check.defaults.run['working-directory']];
  });
  expect(workflows.sort()).toEqual([
    ['outboxify-mail.yml', 'outboxify-mail', 'mail'],
    ['outboxify.yml', 'outboxify-apps-shop', 'apps/shop'],
  ]);
});

test("GitLab's job checks its folder, and the branch that adds it may bring the first baseline", async () => {
  const top = createRepository('my shop');
  const cwd = path.join(top, 'my shop');
  mkdirSync(path.join(cwd, 'node_modules/.bin'), { recursive: true });
  symlinkSync(path.resolve('bin/outboxify.js'), path.join(cwd, 'node_modules/.bin/outboxify'));
  git(top, 'remote', 'add', 'origin', top);
  git(top, 'switch', '--quiet', '--create', 'job');
  await outboxify(['ci', '--provider', 'gitlab', '--write'], { cwd });
  const job = parse(readFileSync(path.join(top, '.gitlab/outboxify.gitlab-ci.yml'), 'utf8'))['outboxify-my-shop'];
  // The last line installs the tool, which is linked here.
  const text = JSON.stringify({ outboxify: { ...job, before_script: job.before_script.slice(0, -1) } });
  const run = () => runGitlabJob(text, { cwd: top, env: { CI_DEFAULT_BRANCH: 'main' }, install: true });

  const { code, uploaded } = await run();
  expect(code).toBe(1);
  expect(JSON.parse(readFileSync(uploaded, 'utf8'))).toMatchObject([{ location: { path: 'my shop/src/orders.js' } }]);
  await outboxify(['check', '--update-baseline'], { cwd });
  expect(await run()).toMatchObject({ code: 0 });
});
