// Bundles the compiled command line into dist/cli/. Node loads a few dozen files much faster than a thousand. Commands
// stay in chunks of their own, and most dependencies stay outside.
import { cpSync, globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';

/** Nearly every command uses a small part of these, and loading their many files would slow its start. */
const INLINED = /^(?:semver|zod)(?:\/|$)/;

/** @type {(id: string, importer: string | undefined) => boolean} */
function isExternal(id, importer) {
  if (importer === undefined || importer.includes('node_modules', process.cwd().length)) return false;
  // The bundler adds helpers from a package of its own, which users do not have.
  return !/^(?:\.|@oxc-project\/)/.test(id) && !path.isAbsolute(id) && !INLINED.test(id);
}

/** @type {(modules: string[]) => string} Returns the licence of each package that has one of these modules. */
function collectLicences(modules) {
  const folders = modules.flatMap(
    (id) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(path.relative('.', id).replaceAll('\\', '/'))?.[0] ?? [],
  );
  return [...new Set(folders)]
    .sort()
    .flatMap((folder) =>
      globSync(`${folder}/{LICENSE,license}*`).map(
        (file) => `${path.basename(folder)}\n\n${readFileSync(file, 'utf8')}`,
      ),
    )
    .join('\n\n');
}

/** @type {() => Promise<void>} */
export async function bundle() {
  rmSync('dist/cli', { recursive: true, force: true });
  const { output } = await build({
    input: {
      main: 'dist/src/cli/main.js',
      // These are started by their file names.
      'parse-worker': 'dist/src/frontends/parse-worker.js',
      'plan-worker': 'dist/src/cli/scan/plan-worker.js',
      'eslint-process': 'dist/src/workspace/eslint-process.js',
    },
    platform: 'node',
    external: isExternal,
    checks: { ineffectiveDynamicImport: false, pluginTimings: false },
    // Standard output belongs to `npm pack --json`.
    onLog: (_level, log) => console.error(log.message),
    output: { dir: 'dist/cli', format: 'esm', comments: false },
  });
  writeFileSync('dist/cli/LICENSES.txt', collectLicences(output.flatMap((chunk) => chunk.moduleIds ?? [])));
}

/**
 * Ships the client of TypeScript 7, whose compiler comes in an optional dependency for each platform. The client's own
 * package is no dependency, since its `tsc` could replace that of a project in node_modules/.bin.
 *
 * @type {() => Promise<void>}
 */
export async function bundleNativeClient() {
  await build({
    input: { index: fileURLToPath(import.meta.resolve('typescript-7/sync')) },
    platform: 'node',
    onLog: (_level, log) => console.error(log.message),
    output: { dir: 'dist/native-client', format: 'esm', comments: false },
  });
  for (const file of ['LICENSE', 'NOTICE.txt']) cpSync(`node_modules/typescript-7/${file}`, `dist/native-client/${file}`);
}
