// Lets a benchmark measure another version in the same run: `--against <build>`, a checkout on which `npm ci` and
// `npm run test-tools` have run. Each build needs a process of its own, because runtimes share their state.
import { existsSync, readFileSync } from 'node:fs';
import { registerHooks } from 'node:module';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { refuse } from './oracle-kit.mjs';

/** Returns this build, and the other one if there is one. */
export function listBuilds(against) {
  const own = { name: 'this build', folder: path.resolve(import.meta.dirname, '..') };
  if (against === undefined) return [own];
  if (!existsSync(path.join(against, 'dist'))) refuse(`'${against}' is not a built checkout of outboxify. Run 'npm ci' there.`);
  const { version } = JSON.parse(readFileSync(path.join(against, 'package.json'), 'utf8'));
  return [own, { name: version, folder: path.resolve(against) }];
}

export function importFrom({ folder }, file) {
  return import(pathToFileURL(path.join(folder, file)).href);
}

/** Returns the helpers with which that build's tests load its runtime and make its tables. */
export async function loadDrivers(build) {
  registerHooks(await importFrom(build, 'bench/test-hooks.mjs'));
  return { ...(await importFrom(build, 'test/drivers/runtime.ts')), ...(await importFrom(build, 'test/drivers/server.ts')) };
}
