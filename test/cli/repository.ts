import { execFileSync } from 'node:child_process';
import { appendFileSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { temporaryProject } from '../project.js';

export interface Repository {
  /** Has the stand-ins for `gh` and `glab` on its PATH, and none of the machine's git settings. */
  readonly env: Record<string, string>;
  /** The folder of the stand-ins. */
  readonly bin: string;
  git(...args: string[]): string;
  /** The arguments of each call of `gh` or `glab`, after the tool's name. */
  calls(): string[][];
}

/** Commits a project on `main` and pushes it to a local bare remote. */
export function createRepository(project: string): Repository {
  const bin = temporaryProject({});
  const log = path.join(bin, 'calls');
  for (const tool of ['gh', 'glab'])
    writeFileSync(
      path.join(bin, tool),
      `#!/bin/sh\nprintf '%s\\0' ${tool} "$@" >> '${log}'\nprintf '\\1' >> '${log}'\necho https://example.org/pull/1\n`,
      { mode: 0o755 },
    );
  const env = { PATH: `${bin}${path.delimiter}${process.env['PATH'] ?? ''}`, GIT_CONFIG_NOSYSTEM: '1' };
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: project, env, encoding: 'utf8', stdio: 'pipe' }).trim();
  git('init', '--bare', path.join(bin, 'remote.git'));
  git('init', '--initial-branch=main');
  // Otherwise each commit and each push starts one more process.
  const noMaintenance = '[maintenance]\nauto = false\n[receive]\nautogc = false\n';
  appendFileSync(path.join(bin, 'remote.git/config'), noMaintenance);
  appendFileSync(path.join(project, '.git/config'), `${noMaintenance}[user]\nname = Ada\nemail = ada@example.org\n`);
  git('remote', 'add', 'origin', path.join(bin, 'remote.git'));
  git('add', '--all');
  git('commit', '--message=start');
  git('push', '--set-upstream', 'origin', 'main');
  const records = (): string[] => (existsSync(log) ? readFileSync(log, 'utf8').split('\x01').slice(0, -1) : []);
  return { env, bin, git, calls: () => records().map((call) => call.split('\0').slice(0, -1)) };
}

export function valueOf(call: readonly string[] | undefined, flag: string): string {
  return call?.includes(flag) === true ? (call[call.indexOf(flag) + 1] ?? '') : '';
}
