// Compiles src/ and codemods/ into dist/, unless dist/ is exactly what the present sources gave last time.
// npm runs this as `prepare`: on `npm ci`, on `npm pack` and on an install from a git URL. It writes nothing to
// standard output, which belongs to `npm pack --json`, and never empties dist/, which running tests may be reading.
// `--transpile-only`, for action.yml, needs no dev dependencies: it checks no types, and writes no declarations and no bundle.
import { spawnSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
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

/** Compiles file by file with the TypeScript inside ts-morph, which is a runtime dependency. */
async function transpile() {
  const { ts } = await import('@ts-morph/common');
  const { config } = ts.parseConfigFileTextToJson('tsconfig.json', readFileSync('tsconfig.json', 'utf8'));
  const { options } = ts.convertCompilerOptionsFromJson(config.compilerOptions, '.');
  removeStaleOutput();
  for (const file of sources.filter((name) => /(?<!\.d|\.test)\.ts$/.test(name))) {
    // transpileModule does not read package.json; the extension tells it that the file is an ES module.
    const fileName = file.replace(/\.ts$/, '.mts');
    const { outputText } = ts.transpileModule(readFileSync(file, 'utf8'), { compilerOptions: options, fileName });
    const output = path.join('dist', file.replace(/\.ts$/, '.js'));
    mkdirSync(path.dirname(output), { recursive: true });
    writeFileSync(output, outputText);
  }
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
  const { status } = spawnSync(process.execPath, [compiler, '-p', 'tsconfig.build.json'], {
    stdio: ['ignore', 2, 2],
  });
  if (status !== 0) process.exit(status ?? 1);
  await (await import('./bundle.mjs')).bundle();
  mkdirSync(path.dirname(stamp), { recursive: true });
  rmSync(stamp, { force: true });
  writeFileSync(stamp, state());
}

const sources = [...filesBelow('src'), ...filesBelow('codemods')];

if (process.argv.includes('--transpile-only')) await transpile();
else await compile();
