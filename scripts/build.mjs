// Compiles src/ and codemods/ into dist/, unless dist/ is exactly what the present sources gave last time.
// npm runs this as `prepare`: on `npm ci`, on `npm pack` and on an install from a git URL. It writes nothing to
// standard output, which belongs to `npm pack --json`, and never empties dist/, which running tests may be reading.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { compiler } from './compiler.mjs';

process.chdir(fileURLToPath(new URL('..', import.meta.url)));

const stamp = 'node_modules/.cache/build.sha256';
const settings = [
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'tsconfig.build.json',
  'scripts/build.mjs',
  'scripts/bundle.mjs',
];

/** @type {(folder: string) => string[]} */
const filesBelow = (folder) =>
  existsSync(folder)
    ? readdirSync(folder, { recursive: true, withFileTypes: true })
        .filter((entry) => entry.isFile())
        .map((entry) => path.join(entry.parentPath, entry.name))
        .sort()
    : [];

/** @type {(files: string[]) => string} */
const digest = (files) =>
  files
    .reduce((hash, file) => hash.update(`\0${file}\0`).update(readFileSync(file)), createHash('sha256'))
    .digest('hex');

/** Removes the bundle and the output of deleted sources, so that neither survives as a stale module. */
function removeStaleOutput() {
  for (const file of filesBelow('dist')) {
    const source = path.relative('dist', file).replace(/\.(?:js|d\.ts)$/, '.ts');
    if (!source.endsWith('.ts') || !existsSync(source)) rmSync(file);
  }
}

/**
 * Ships the grammar of PHP. Its package is no dependency, since that has an install script for a native binding, which
 * the tool does not use and at which pnpm stops.
 */
function copyPhpGrammar() {
  for (const file of ['tree-sitter-php.wasm', 'LICENSE'])
    cpSync(path.join('node_modules/tree-sitter-php', file), path.join('dist/php-grammar', file));
}

async function compile() {
  if (!existsSync(compiler)) {
    console.error(
      `Cannot build outboxify: TypeScript is not installed. Run 'npm ci --include=dev' in '${process.cwd()}'.`,
    );
    process.exit(2);
  }
  const inputs = digest([...settings.filter((file) => existsSync(file)), ...sources]);
  const state = () => `${inputs} ${digest(filesBelow('dist'))}\n`;
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === state()) return;
  removeStaleOutput();
  copyPhpGrammar();
  const { status } = spawnSync(process.execPath, [compiler, '-p', 'tsconfig.build.json'], {
    stdio: ['ignore', 2, 2],
  });
  if (status !== 0) process.exit(status ?? 1);
  const { bundle, bundleNativeClient } = await import('./bundle.mjs');
  await bundle();
  await bundleNativeClient();
  mkdirSync(path.dirname(stamp), { recursive: true });
  rmSync(stamp, { force: true });
  writeFileSync(stamp, state());
}

const sources = [...filesBelow('src'), ...filesBelow('codemods')];

await compile();
