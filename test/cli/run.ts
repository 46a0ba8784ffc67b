import { spawn } from 'node:child_process';
import { installedBin } from '../pack/installed.js';

export interface RunResult {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface RunOptions {
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Runs as this user: root may write anywhere, so a test of read-only folders needs another one. */
  readonly uid?: number;
  /** A file that standard output goes to, instead of the result; `closed`: a reader that has gone away. */
  readonly output?: number | 'closed';
}

/** Hides this repository's remote from git, so that `ci` writes the same job in every clone. */
export const withoutOrigin = { GIT_CONFIG_COUNT: '1', GIT_CONFIG_KEY_0: 'remote.origin.url', GIT_CONFIG_VALUE_0: '' };

/** Runs the packed and installed command line, standard input closed. */
export function outboxify(
  args: readonly string[],
  { cwd, env = {}, uid, output }: RunOptions = {},
): Promise<RunResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [installedBin(), ...args], {
      cwd,
      uid,
      stdio: ['ignore', typeof output === 'number' ? output : 'pipe', 'pipe'],
      env: { PATH: process.env['PATH'], ...env },
    });
    let [stdout, stderr] = ['', ''];
    if (output === 'closed') child.stdout?.destroy();
    else
      child.stdout?.setEncoding('utf8').on('data', (text: string) => {
        stdout += text;
      });
    child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      stderr += text;
    });
    child.on('error', reject).on('close', (code) => resolve({ code, stdout, stderr }));
  });
}
