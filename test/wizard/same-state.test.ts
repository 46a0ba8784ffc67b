import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { terminalAsker } from '../../dist/src/wizard/ask.js';
import { outboxify } from '../cli/in-process.js';
import { connectedProject, databaseModule, orderProject, twoHandlers } from '../cli/project.js';
import { createRepository } from '../cli/repository.js';
import { pretendSlowTerminal, restoreTerminal } from '../cli/slow-terminal.js';
import { temporaryProject } from '../project.js';
import { shopFiles } from '../symfony/rewrites.js';

afterEach(restoreTerminal);

/** Counts the work of a command by its progress lines. */
function workIn(stderr: string): { analyses: number; verifications: number; plans: number } {
  const lines = stderr.split('\r\x1b[2K');
  const count = (line: RegExp): number => lines.filter((each) => line.test(each)).length;
  return {
    analyses: count(/^Parsing files 1 of/),
    verifications: count(/: Parsing files 1 of/),
    plans: count(/^Planning rewrites (?!1 of)/),
  };
}

async function withOutbox(files: Readonly<Record<string, string>>, tool = 'sql'): Promise<string> {
  const cwd = temporaryProject(files);
  expect(await outboxify(['migration', 'outbox', '--tool', tool, '--write'], { cwd })).toMatchObject({ code: 0 });
  return cwd;
}

/** Takes the first rewrite that the wizard offers, keeps it as `keep` says, and finishes. */
async function rewriteOne(cwd: string, keep: () => string, env = {}): ReturnType<typeof outboxify> {
  let isDone = false;
  vi.spyOn(terminalAsker, 'choose').mockImplementation(({ message, choices }) => {
    if (message !== 'What next?') return Promise.resolve(keep());
    const rewrite = isDone ? undefined : choices.find(({ value }) => value.startsWith('dual-publish'));
    isDone = true;
    return Promise.resolve(rewrite?.value ?? 'finish');
  });
  pretendSlowTerminal();
  return outboxify(['--no-color'], { cwd, env });
}

test('the analysis that verified a rewrite serves its command and the next state', async () => {
  const { stdout, stderr } = await rewriteOne(await withOutbox(shopFiles(['Direct'])), () => 'write');
  expect(stdout).toContain('1 dual-publish');
  expect(workIn(stderr)).toMatchObject({ analyses: 1, verifications: 1 });
});

test('an edit while the wizard waits is seen, and kept', async () => {
  const cwd = await withOutbox(shopFiles([]));
  const file = path.join(cwd, 'src/Service/PublishingConsumer.php');
  const { stderr } = await rewriteOne(cwd, () => {
    appendFileSync(file, '// edited\n');
    return 'write';
  });
  expect(readFileSync(file, 'utf8')).toMatch(/\$this->outbox->[^]*\/\/ edited/);
  expect(workIn(stderr)).toMatchObject({ analyses: 2, verifications: 2 });
});

test('back from a new branch, scripts are neither analysed nor planned again', async () => {
  const cwd = await withOutbox(connectedProject, 'typeorm');
  const { stdout, stderr } = await rewriteOne(cwd, () => 'branch', createRepository(cwd).env);
  expect(stdout).toContain('Back on main.');
  expect(workIn(stderr).analyses).toBe(1);
  expect(stderr.slice(stderr.indexOf('the change of'))).not.toMatch(/Planning|Checking|Parsing/);
});

test('a set-up whose commit a hook rejects ends the wizard, and can be finished', async () => {
  const cwd = temporaryProject(orderProject);
  const { env, git, bin } = createRepository(cwd);
  // A real install would fetch all of the project's packages. This one only leaves a lock file.
  writeFileSync(path.join(bin, 'npm'), "#!/bin/sh\necho '{}' > package-lock.json\n", { mode: 0o755 });
  writeFileSync(path.join(cwd, '.git/hooks/commit-msg'), '#!/bin/sh\necho rejected >&2; exit 1\n', { mode: 0o755 });
  const wanted = ['set-up'];
  // The project has no pool, so the wizard asks for it.
  vi.spyOn(terminalAsker, 'text').mockResolvedValue('');
  vi.spyOn(terminalAsker, 'choose').mockImplementation(({ message, choices }) => {
    if (message === 'What next?') return Promise.resolve(wanted.shift() ?? 'finish');
    return Promise.resolve((choices.find(({ value }) => value === 'commit') ?? choices[0]).value);
  });
  pretendSlowTerminal();
  const { code, stderr } = await outboxify(['--no-color'], { cwd, env });
  expect([code, stderr]).toEqual([2, expect.stringContaining('rejected')]);
  git(.../run: git (.*)/.exec(stderr)[1].split(' '), '--no-verify');
  expect(git('log', '-1', '--format=%s')).toMatch(/^outbox: /);
  expect(git('status', '--porcelain')).toBe('');
});

test('--all analyses the branch with the table once for all handlers', async () => {
  const cwd = temporaryProject(shopFiles(['Direct', 'EarlyReturn']));
  const { env, git } = createRepository(cwd);
  await outboxify(['migration', 'outbox', '--tool', 'sql', '--branch'], { cwd, env });
  git('switch', 'main');
  pretendSlowTerminal();
  const { stderr } = await outboxify(['rewrite', '--all', '--branch', '--max', '2'], { cwd, env });
  expect(git('branch').match(/outboxify\/dual-publish/g)).toHaveLength(2);
  expect(workIn(stderr)).toMatchObject({ analyses: 2, verifications: 1 });
});

test.each([
  ['Node', () => withOutbox({ ...twoHandlers, ...databaseModule }, 'typeorm')],
  ['Symfony', () => withOutbox(shopFiles(['Direct', 'EarlyReturn']))],
])('the preview of --all verifies the handlers of a %s service together', async (_, setUp) => {
  const cwd = await setUp();
  pretendSlowTerminal();
  const { stdout, stderr } = await outboxify(['rewrite', '--all', '--no-cache'], { cwd });
  expect(stdout.match(/ ready\b/g).length).toBeGreaterThan(1);
  expect(workIn(stderr).verifications).toBe(1);
});

test('a command that names only the next step plans no later one', async () => {
  const cwd = await withOutbox(shopFiles(['Direct', 'EarlyReturn']));
  pretendSlowTerminal();
  process.stdin.isTTY = false;
  const plans = async (...args: string[]): Promise<number> => workIn((await outboxify(args, { cwd })).stderr).plans;
  expect(await plans()).toBe(0);
  expect(await plans('--format', 'json')).toBeGreaterThan(0);
});

test('many handlers are listed before all are planned, and the others are planned on request', async () => {
  const handler = (index: number): string => `
export async function lend${index}(id: string) {
  await db('loans').insert({ id });
  await queue.add('lent', { id });
}`;
  const cwd = await withOutbox({
    'package.json': JSON.stringify({ name: 'loans', dependencies: { knex: '^3', pg: '^8', bullmq: '^5' } }),
    'src/loans.ts': `import { Queue } from 'bullmq';
import knex from 'knex';
const db = knex({ client: 'pg' });
const queue = new Queue('loans');
${Array.from({ length: 23 }, (_, index) => handler(index)).join('\n')}\n`,
  });
  const run = async (...answers: string[]): Promise<{ plans: number; listed: number; unchecked: number }> => {
    const labels: string[] = [];
    vi.spyOn(terminalAsker, 'choose').mockImplementation(({ message, choices }) => {
      if (message !== 'What next?') labels.push(...choices.slice(0, -1).map(({ label }) => label));
      expect(choices.map(({ value }) => value)).toContain(answers[0]);
      return Promise.resolve(answers.shift() ?? '');
    });
    pretendSlowTerminal();
    const { code, stderr } = await outboxify(['--no-color'], { cwd });
    expect(code, stderr).toBe(0);
    const unchecked = labels.filter((label) => label.endsWith('not checked yet')).length;
    // `workIn` leaves out the first plan.
    return { plans: workIn(stderr).plans + 1, listed: labels.length, unchecked };
  };
  await outboxify(['init'], { cwd });
  await outboxify(['check', '--update-baseline'], { cwd });
  const list = ['dual-publish, another', 'back', 'finish'];
  expect(await run(...list)).toEqual({ plans: 20, listed: 23, unchecked: 3 });
  expect(await run('plan-all', ...list)).toEqual({ plans: 23, listed: 23, unchecked: 0 });
});
