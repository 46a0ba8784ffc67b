// Unpacks the runtime's tarball into a project's node_modules, as an install would. Tests and benchmarks link their other
// dependencies, so they run no package manager.
import { execFileSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const repository = path.resolve(import.meta.dirname, '..');
const usualName = '@outboxify/runtime';
const inRepository = path.join(repository, 'node_modules', usualName);

/** Installs the package in this repository, for each project that links its node_modules. The others copy it from there. */
export async function installInRepository() {
  const { packRuntime } = await import('../dist/src/workspace/pack-runtime.js');
  const { tarballName } = await import('../dist/src/workspace/runtime-package.js');
  const scratch = mkdtempSync(path.join(repository, 'node_modules/.runtime-'));
  try {
    await packRuntime(scratch, tarballName());
    const stamp = path.join(inRepository, '.tarball');
    const digest = hash('sha256', readFileSync(path.join(scratch, tarballName())));
    if (existsSync(stamp) && readFileSync(stamp, 'utf8') === digest) return;
    rmSync(inRepository, { recursive: true, force: true });
    mkdirSync(inRepository, { recursive: true });
    execFileSync('tar', ['xzf', tarballName(), '--strip-components=1', '-C', inRepository], { cwd: scratch });
    writeFileSync(stamp, digest);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/**
 * Gives a project its own instance of the package, which loads the project's own ORM and clients.
 * @type {(root: string, name?: string) => string} Returns its folder.
 */
export function installRuntime(root, name = usualName) {
  const folder = path.join(root, 'node_modules', name);
  if (existsSync(folder)) return folder;
  cpSync(inRepository, folder, { recursive: true });
  const manifest = JSON.parse(readFileSync(path.join(folder, 'package.json'), 'utf8'));
  writeFileSync(path.join(folder, 'package.json'), JSON.stringify({ ...manifest, name }));
  return folder;
}

/** The build of the package, with its modules under their names. */
export const builtRuntime = path.join(inRepository, 'dist');
