import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { UsageError } from '../core/errors.js';
import { parseLooseJson, toObject } from './json.js';
import { findMonorepo } from './monorepo.js';
import { toPosix } from './paths.js';
import { runCommand } from './run-command.js';

export interface PackageManager {
  readonly name: 'npm' | 'pnpm' | 'yarn';
  readonly lockfile: string;
  /** As `packageManager` of package.json has it. */
  readonly version?: string | undefined;
}

const npm: PackageManager = { name: 'npm', lockfile: 'package-lock.json' };
const managers: readonly PackageManager[] = [
  { name: 'pnpm', lockfile: 'pnpm-lock.yaml' },
  { name: 'yarn', lockfile: 'yarn.lock' },
  // npm ignores package-lock.json beside it.
  { name: 'npm', lockfile: 'npm-shrinkwrap.json' },
  npm,
];

export const lockFileNames = managers.map(({ lockfile }) => lockfile);

/** Returns the package manager that a folder declares or has a lock file of, or else npm. */
export function findPackageManager(read: (file: string) => string | null): PackageManager {
  const manifest = toObject(parseLooseJson(read('package.json') ?? '{}'));
  const [, declared, version] = /^(npm|pnpm|yarn)@(\d+\.\d+\.\d+)/.exec(String(manifest['packageManager'])) ?? [];
  const candidates = managers.filter(({ name }) => declared === undefined || name === declared);
  const manager = candidates.find(({ lockfile }) => read(lockfile) !== null) ?? candidates.at(-1) ?? npm;
  return { ...manager, version };
}

/** Returns the major version of Yarn that writes this lock file's format. */
export function yarnMajor(lock: string): string {
  const format = /^__metadata:\s+version: (\d+)/m.exec(lock)?.[1];
  if (format === undefined) return '1';
  if (Number(format) <= 4) return '2';
  return Number(format) <= 6 ? '3' : '4';
}

/** Returns the version of a lock file's format. Yarn 1 has none. */
export function readLockFormat(lock: string): string | undefined {
  return /^(?:\s*"lockfileVersion": ?|lockfileVersion: ['"]?|__metadata:\s+version: )(\d+)/m.exec(lock)?.[1];
}

/** Returns the folder in which a package is installed: its own, or that of its workspace. Both are relative to `root`. */
export function findInstallFolder(root: string, home: string): string {
  const own = path.resolve(root, home);
  const hasLock = managers.some(({ lockfile }) => existsSync(path.join(own, lockfile)));
  return toPosix(path.relative(root, hasLock ? own : (findMonorepo(own) ?? own))) || '.';
}

export interface Install {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
}

/**
 * Returns the command that updates this lock file alone: it installs nothing, and runs no scripts. Returns
 * null for Yarn before 3, which has none.
 */
export function planLockUpdate({ name }: PackageManager, lock: string): Install | null {
  // Yarn 1 may be the `yarn` of a project that expects a later one, and it reads npm's setting.
  const env = { npm_config_ignore_scripts: 'true' };
  if (name === 'pnpm')
    return { command: ['pnpm', 'install', '--lockfile-only', '--ignore-scripts', '--no-frozen-lockfile'], env };
  if (name === 'npm') {
    const format = readLockFormat(lock);
    // The image may have npm 6, which reads no later format and installs no peers.
    const asBefore = format === '1' ? ['--lockfile-version=1', '--legacy-peer-deps'] : [];
    const flags = ['--package-lock-only', '--ignore-scripts', '--package-lock', '--no-audit', '--no-fund'];
    return { command: ['npm', 'install', ...flags, ...asBefore], env };
  }
  if (Number(yarnMajor(lock)) < 3) return null;
  return {
    command: ['yarn', 'install', '--mode=update-lockfile'],
    env: { ...env, YARN_ENABLE_IMMUTABLE_INSTALLS: 'false' },
  };
}

export interface InstallFailure {
  /** A clause, such as `'pnpm' is not installed`. */
  readonly cause: string;
  /** The end of what the package manager printed. */
  readonly output: string;
}

/** A package manager that needs longer is downloading packages, or waits for its registry. */
const LOCK_UPDATE_MS = 60_000;

/** Returns null if the command succeeds. */
export async function runLockUpdate(cwd: string, install: Install): Promise<InstallFailure | null> {
  const [name = ''] = install.command;
  const scratch = mkdtempSync(path.join(os.tmpdir(), 'outboxify-install-'));
  const logFile = path.join(scratch, 'install.log');
  try {
    const run = { ...install, cwd, logFile, limitMs: LOCK_UPDATE_MS, stopsChildren: false, onTick: () => undefined };
    const { exitCode, ending } = await runCommand(run);
    if (exitCode === 0) return null;
    const output = readFileSync(logFile, 'utf8').trim().split('\n').slice(-15).join('\n');
    return { cause: `'${name}' failed (${ending})`, output };
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return { cause: `'${name}' is not installed`, output: '' };
  } finally {
    // npm notes the new versions there as installed, so its next install would keep the old ones. It can do without.
    if (name === 'npm') rmSync(path.join(cwd, 'node_modules/.package-lock.json'), { force: true });
    rmSync(scratch, { recursive: true, force: true });
  }
}
