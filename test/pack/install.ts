import { execFile, execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect } from 'vitest';
import { connectedProject } from '../cli/project.js';
import { temporaryProject } from '../project.js';

export interface Finished {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

interface Place {
  readonly cwd: string;
  readonly env?: NodeJS.ProcessEnv;
}

/** The environment of a user's shell: without the variables and the PATH entries that `npm test` adds. */
export const userEnvironment: NodeJS.ProcessEnv = {
  ...Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !/^(?:npm_(?!config_)|npm_config_(?:local_prefix|user_agent)$|PATH$)/i.test(name),
    ),
  ),
  PATH: (process.env['PATH'] ?? '')
    .split(path.delimiter)
    .filter((folder) => !/node_modules[\\/]\.bin$/.test(folder))
    .join(path.delimiter),
  NODE_EXTRA_CA_CERTS: process.env['OUTBOXIFY_TEST_CA_CERTS'],
  npm_config_prefer_offline: 'true',
  npm_config_audit: 'false',
  npm_config_fund: 'false',
};

/** Runs a program and returns its exit code and output. */
export function run(
  command: string,
  args: readonly string[],
  { cwd, env = userEnvironment }: Place,
): Promise<Finished> {
  const shell = process.platform === 'win32' && /^np[mx]$/.test(command);
  return new Promise((resolve, reject) => {
    execFile(command, [...args], { cwd, env, shell, maxBuffer: 64 * 1024 * 1024 }, (error, stdout, stderr) => {
      const code = error === null ? 0 : error.code;
      if (typeof code === 'number') resolve({ code, stdout, stderr });
      else reject(new Error(`'${command}' did not run`, { cause: error }));
    });
  });
}

/** Runs npm, which has to succeed, and returns its standard output. */
export async function npm(args: readonly string[], cwd: string): Promise<string> {
  const first = await run('npm', args, { cwd });
  // npm's cache may know a package's latest version, and not yet that of its dependency.
  const isStale = first.stderr.includes('ETARGET');
  const { code, stdout, stderr } = isStale ? await run('npm', [...args, '--no-prefer-offline'], { cwd }) : first;
  expect(code, stderr).toBe(0);
  return stdout;
}

/** Runs an installed binary as a user would. */
export function npx(args: readonly string[], cwd: string): Promise<Finished> {
  return run('npx', ['--no-install', ...args], { cwd });
}

export function git(cwd: string, ...args: readonly string[]): string {
  const settings = ['user.name=Test', 'user.email=test@example.com', 'commit.gpgsign=false'];
  return execFileSync('git', [...settings.flatMap((setting) => ['-c', setting]), ...args], { cwd, encoding: 'utf8' });
}

export function commitAll(cwd: string): void {
  git(cwd, 'add', '--all');
  git(cwd, 'commit', '--quiet', '--message=Change');
}

/** Packs the built checkout into a folder, without building again. */
export async function pack(folder: string): Promise<{ readonly tarball: string; readonly files: readonly string[] }> {
  // npm 10 runs `prepare` in spite of --ignore-scripts; in the background its banner stays out of the JSON.
  const flags = ['--json', '--ignore-scripts', '--foreground-scripts=false', '--pack-destination', folder];
  const [{ filename, files }] = JSON.parse(await npm(['pack', ...flags], process.cwd())) as [
    { filename: string; files: readonly { path: string }[] },
  ];
  return { tarball: path.join(folder, filename), files: files.map((file) => file.path) };
}

/** Returns a copy of the work tree's present files, committed or not, without what git ignores and the fixtures. */
export function copyOfWorkTree(): string {
  const copy = temporaryProject({});
  const listed = git('.', 'ls-files', '-z', '--cached', '--others', '--exclude-standard', '--', '.', ':!fixtures');
  for (const file of listed.split('\0').filter((name) => existsSync(name))) cpSync(file, path.join(copy, file));
  return copy;
}

/** Takes a project from a dual write to dual-publish with the copy of outboxify that is installed in `folder`. */
export async function expectScanAndRewrite(folder: string): Promise<void> {
  const project = path.join(folder, 'shop');
  for (const [file, content] of Object.entries(connectedProject)) {
    mkdirSync(path.dirname(path.join(project, file)), { recursive: true });
    writeFileSync(path.join(project, file), content);
  }
  const outboxify = (...args: readonly string[]): Promise<Finished> =>
    npx(['outboxify', ...args, '--cwd', 'shop'], folder);
  expect(await outboxify('scan')).toMatchObject({
    code: 1,
    stdout: expect.stringContaining('a crash here loses order.placed'),
  });
  expect(await outboxify('migration', 'outbox', '--write')).toMatchObject({ code: 0 });
  expect(await outboxify('rewrite', 'OrderService.place', '--to', 'dual-publish', '--write')).toMatchObject({
    code: 0,
  });
  expect(readFileSync(path.join(project, 'src/order.service.ts'), 'utf8')).toMatch(
    /from '\.\/outbox[\s\S]*await transaction\([\s\S]*\.store\([\s\S]*\.send\(\)/,
  );
}
