import { execFileSync } from 'node:child_process';
import { cpSync, existsSync, mkdirSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { inject } from 'vitest';

const checkout = path.resolve(import.meta.dirname, '../..');
const MAX_WAIT_MS = 200_000;

/** Returns the program of the packed and installed tool. The first test of a run that asks installs it; others wait. */
export function installedBin(): string {
  const folder = inject('installFolder');
  const [bin, failure] = [path.join(folder, 'node_modules/outboxify/bin/outboxify.js'), path.join(folder, 'failure')];
  try {
    if (isFirst(folder)) install(folder);
  } catch (error) {
    writeFileSync(failure, String(error));
  }
  for (const until = Date.now() + MAX_WAIT_MS; !existsSync(bin);) {
    if (existsSync(failure)) throw new Error(readFileSync(failure, 'utf8'));
    if (Date.now() > until) throw new Error('the test that was installing outboxify has not finished');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 100);
  }
  return bin;
}

function isFirst(folder: string): boolean {
  try {
    mkdirSync(path.join(folder, 'node_modules'));
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

/** Unpacks what `npm pack` makes, beside links to the declared dependencies alone. */
function install(folder: string): void {
  const manifest = JSON.parse(readFileSync(path.join(checkout, 'package.json'), 'utf8'));
  // npm 10 runs `prepare` in spite of --ignore-scripts, which could rebuild under running tests. A copy has no scripts.
  const copy = path.join(folder, 'copy');
  // npm packs these two although `files` does not name them.
  for (const pattern of [...(manifest.files as readonly string[]), 'LICENSE', 'README.md']) {
    const name = pattern.replace(/\/\*.*/, '');
    if (!name.startsWith('!')) cpSync(path.join(checkout, name), path.join(copy, name), { recursive: true });
  }
  writeFileSync(path.join(copy, 'package.json'), JSON.stringify({ ...manifest, scripts: {} }));
  const shell = process.platform === 'win32';
  const tarball = execFileSync('npm', ['pack', '--loglevel=error'], { cwd: copy, encoding: 'utf8', shell }).trim();
  execFileSync('tar', ['-xzf', tarball], { cwd: copy });
  for (const name of Object.keys(manifest.dependencies)) {
    const link = path.join(folder, 'node_modules', name);
    mkdirSync(path.dirname(link), { recursive: true });
    symlinkSync(path.join(checkout, 'node_modules', name), link, 'junction');
  }
  renameSync(path.join(copy, 'package'), path.join(folder, 'node_modules/outboxify'));
  rmSync(copy, { recursive: true });
}
