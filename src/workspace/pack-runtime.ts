import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { createRequire } from 'node:module';
import os from 'node:os';
import path from 'node:path';
import { ToolError } from '../core/errors.js';
import { packageRoot, runtimeSources } from './package.js';
import { runCommand } from './run-command.js';
import { packCommand } from './runtime-package.js';

/** Builds the tarball of the run time's package as this file of a project. Returns false if it exists already. */
export async function packRuntime(root: string, tarball: string): Promise<boolean> {
  const target = path.resolve(root, tarball);
  if (existsSync(target)) return false;
  // The folder that outboxify is installed in may be read-only.
  const scratch = mkdtempSync(path.join(os.tmpdir(), 'outboxify-pack-'));
  try {
    const sources = path.join(packageRoot(), runtimeSources, '..');
    for (const name of ['src', 'build', 'package.json', 'README.md', 'LICENSE'])
      cpSync(path.join(sources, name), path.join(scratch, name), { recursive: true });
    const compiler = path.dirname(createRequire(import.meta.url).resolve('ts-morph/package.json'));
    mkdirSync(path.join(scratch, 'node_modules'));
    symlinkSync(compiler, path.join(scratch, 'node_modules/ts-morph'), 'junction');
    await runPack(scratch);
    cpSync(path.join(scratch, path.basename(tarball)), target);
    return true;
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

export function removeTarball(root: string, tarball: string): void {
  rmSync(path.resolve(root, tarball), { force: true });
}

async function runPack(cwd: string): Promise<void> {
  const logFile = path.join(cwd, 'pack.log');
  const { exitCode, ending } = await runCommand({
    command: ['npm', 'pack', '--ignore-scripts=false', '--loglevel=error'],
    cwd,
    // The npm on the path may belong to the service's old Node, which cannot run the build.
    env: { PATH: [path.dirname(process.execPath), process.env['PATH']].join(path.delimiter) },
    logFile,
    limitMs: 600_000,
    stopsChildren: false,
    onTick: () => undefined,
  });
  if (exitCode === 0) return;
  throw new ToolError(`npm could not pack the run time (${ending}): ${readFileSync(logFile, 'utf8').trim()}`, {
    code: 'cannot-start',
    hint: `No file was changed. Run '${packCommand()}' beside the service's package.json, and then this command again.`,
  });
}
