import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import path from 'node:path';
import { findBiomeConfig } from './style-tools.js';
import type { Workspace } from './workspace.js';

/** Returns a function that formats a file and sorts its imports with the project's installed Biome; null if it has none. */
export function biomeFormatter(workspace: Workspace, file: string): ((text: string) => string) | null {
  const config = findBiomeConfig(workspace, file);
  if (config === null) return null;
  const cwd = path.join(workspace.root, path.posix.dirname(config));
  let program: string;
  try {
    program = createRequire(path.join(workspace.root, config)).resolve('@biomejs/biome/bin/biome');
  } catch {
    return null;
  }
  const name = path.posix.relative(path.posix.dirname(config), file);
  const args = [program, 'check', '--write', '--linter-enabled=false', `--stdin-file-path=${name}`];
  return (input) => {
    const { status, stdout, stderr, error } = spawnSync(process.execPath, args, {
      cwd,
      input,
      encoding: 'utf8',
      timeout: 30_000,
    });
    if (status !== 0 || stdout === '')
      throw error ?? new Error(stderr || `it printed nothing, and ended with ${status}`);
    return stdout;
  };
}
