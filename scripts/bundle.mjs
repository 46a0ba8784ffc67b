// Bundles the compiled command line into dist/cli/. Node loads a few dozen files much faster than a thousand. Commands
// stay in chunks of their own, and dependencies stay outside.
import { rmSync } from 'node:fs';
import path from 'node:path';
import { build } from 'rolldown';

/** @type {() => Promise<void>} */
export async function bundle() {
  rmSync('dist/cli', { recursive: true, force: true });
  await build({
    input: {
      main: 'dist/src/cli/main.js',
      // These are started by their file names.
      'parse-worker': 'dist/src/frontends/parse-worker.js',
      'plan-worker': 'dist/src/cli/scan/plan-worker.js',
      'eslint-process': 'dist/src/workspace/eslint-process.js',
    },
    platform: 'node',
    // The bundler adds helpers from a package of its own, which users do not have.
    external: (id, importer) => importer !== undefined && !/^(?:\.|@oxc-project\/)/.test(id) && !path.isAbsolute(id),
    checks: { ineffectiveDynamicImport: false, pluginTimings: false },
    // Standard output belongs to `npm pack --json`.
    onLog: (_level, log) => console.error(log.message),
    output: { dir: 'dist/cli', format: 'esm', comments: false },
  });
}
