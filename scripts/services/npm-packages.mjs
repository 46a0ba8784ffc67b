// Packages that only one test file needs: installed once, without their scripts.
import { createHash } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { run } from './system.mjs';
import { keptTool } from './tools.mjs';

/** Returns a `require` that finds these packages, such as `sinon@22.1.0`. */
export async function requireKept(...packages) {
  return createRequire(path.join(await installKept(packages), 'package.json'));
}

/** Returns the folder in which npm has installed with these arguments. */
export function installKept(args) {
  const name = `npm-${createHash('sha256').update(args.join()).digest('hex').slice(0, 12)}`;
  return keptTool(name, async (cwd) => {
    writeFileSync(path.join(cwd, 'package.json'), '{ "private": true }\n');
    // Tests run without the machine's extra certificates; see vitest.config.ts.
    const env = { ...process.env, NODE_EXTRA_CA_CERTS: process.env.OUTBOXIFY_TEST_CA_CERTS ?? process.env.NODE_EXTRA_CA_CERTS };
    await run('npm', ['install', '--no-audit', '--no-fund', '--ignore-scripts', '--legacy-peer-deps', ...args], { cwd, env });
  });
}
