import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, test, vi } from 'vitest';
import { terminalAsker } from '../../dist/src/wizard/ask.js';
import type { Question } from '../../src/wizard/question.js';
import { outboxify } from '../cli/in-process.js';
import { pretendSlowTerminal, restoreTerminal } from '../cli/slow-terminal.js';
import { temporaryProject } from '../project.js';
import { nxWorkspace } from '../set-up/nx-workspace.js';

const { columns } = process.stdout;
afterEach(() => {
  restoreTerminal();
  process.stdout.columns = columns;
});

/** Nx's build writes a package.json, and the image does not install from it. */
const deployment = {
  'apps/loans/webpack.config.js': 'module.exports = { generatePackageJson: true };\n',
  Dockerfile: 'FROM node:22\nWORKDIR /app\nCOPY . .\nRUN npm ci\n',
};

/** Sets up the first service that is offered. */
async function setUpFirst(files: Readonly<Record<string, string>>) {
  const cwd = temporaryProject(files);
  const asked: Question[] = [];
  vi.spyOn(terminalAsker, 'choose').mockImplementation((question) => {
    const isLastMenu = question.message === 'What next?' && asked.length > 0;
    asked.push(question);
    return Promise.resolve(isLastMenu ? 'finish' : (question.choices[0]?.value ?? ''));
  });
  pretendSlowTerminal();
  const { stdout } = await outboxify(['--no-color'], { cwd });
  return { cwd, stdout, labels: asked.map(({ choices }) => choices.map(({ label }) => label)) };
}

test('sets up the one service that is chosen, with the package, and then offers its handlers', async () => {
  const { cwd, stdout, labels } = await setUpFirst({ ...nxWorkspace, ...deployment });
  expect(labels[1]).toEqual(['loans (2 handlers)', 'fines (1 handler)', 'All 2 services', 'Back']);
  expect(readFileSync(path.join(cwd, 'apps/loans/src/outbox/index.ts'), 'utf8')).toContain('@outboxify/runtime');
  expect(existsSync(path.join(cwd, 'apps/fines/src/outbox'))).toBe(false);
  expect(stdout).toMatch(
    /With 'apps\/loans\/webpack.config.js', the build writes a package.json into its output\. If you install dependencies from that one, first copy 'outboxify-runtime-[a-z-]*loans-[\d.]+tgz' into the same folder/,
  );
  expect(labels.at(-1)?.[0]).toMatch(/^Rewrite to dual-publish/);
  expect(labels.at(-1)).toContain('Set up another service');
});

test('breaks long lines between words, and leaves a command whole', async () => {
  process.stdout.columns = 60;
  const { stdout } = await setUpFirst(nxWorkspace);
  const long = stdout.split('\n').filter((line) => line.length > 60 && line.trim().includes(' '));
  expect(long.filter((line) => !/^[ '$]*(?:npx --no-install )?outboxify /.test(line))).toEqual([]);
  expect(stdout).toContain('outboxify migration outbox --service loans --write');
});

test("'rewrite --all --commit' says that the current branch is unchanged, and how to merge the new ones", async () => {
  const cwd = temporaryProject(nxWorkspace);
  const git = (...args: string[]): string => execFileSync('git', args, { cwd, encoding: 'utf8' });
  git('init', '--quiet', '--initial-branch=trunk');
  git('config', 'user.name', 'Owner');
  git('config', 'user.email', 'owner@example.com');
  await outboxify(['migration', 'outbox', '--service', 'loans', '--write'], { cwd });
  git('add', '--all');
  git('commit', '--quiet', '--message=Set up');

  const { stderr } = await outboxify(['rewrite', '--all', '--service', 'loans', '--commit'], { cwd });

  expect(stderr).toContain("The commits are on new branches, and 'trunk' is unchanged.");
  for (const line of stderr.match(/(?<=^ {2}git )merge .*/gm) ?? []) git(...line.split(' '));
  const { findings } = JSON.parse((await outboxify(['scan', '--format', 'json'], { cwd })).stdout);
  expect(findings.filter(({ stage }) => stage === 'dual-publish')).toHaveLength(2);
});
