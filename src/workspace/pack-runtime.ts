// Makes the tarball of the runtime's package. Compiling it takes long, so the user's cache keeps the build and each tarball.
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import os from 'node:os';
import path from 'node:path';
import { globSync } from 'tinyglobby';
import { ToolError } from '../core/errors.js';
import { cacheForUser } from './cache.js';
import { toObject } from './json.js';
import { packageRoot, runtimeSources } from './package.js';
import { runCommand } from './run-command.js';
import { packageName, packCommand } from './runtime-package.js';

/** The text of each file, by its path in the package. */
type Files = Readonly<Record<string, string>>;

type PeerTest = (name: string) => boolean;

/**
 * Builds the tarball of the runtime's package as this file of a project. Returns false if it exists already.
 * `name` is what the package is called, and `isPeer` chooses among its optional peers.
 */
export async function packRuntime(
  root: string,
  tarball: string,
  { name = packageName, isPeer = () => true }: { readonly name?: string; readonly isPeer?: PeerTest } = {},
): Promise<boolean> {
  const target = path.resolve(root, tarball);
  if (existsSync(target)) return false;
  const folder = path.join(packageRoot(), runtimeSources, '..');
  const sources = readFiles(folder, ['src', 'build', 'package.json', 'README.md', 'LICENSE']);
  const compiler = createRequire(import.meta.url).resolve('typescript/package.json');
  const inputs = [JSON.stringify(sources), readFileSync(compiler)];
  const manifest = renderManifest(sources['package.json'] ?? '{}', name, isPeer);
  const bytes = await cacheForUser([...inputs, manifest], async () => {
    const built = await cacheForUser(inputs, () => compile(sources, path.dirname(compiler)));
    return pack({ ...sources, ...(JSON.parse(built.toString()) as Files), 'package.json': manifest }, tarball);
  });
  mkdirSync(path.dirname(target), { recursive: true });
  writeFileSync(target, bytes);
  return true;
}

function readFiles(cwd: string, patterns: readonly string[]): Files {
  const files = globSync(patterns, { cwd, ignore: ['node_modules'] }).sort();
  return Object.fromEntries(files.map((file) => [file, readFileSync(path.join(cwd, file), 'utf8')]));
}

function renderManifest(text: string, name: string, isPeer: PeerTest): string {
  const manifest = toObject(JSON.parse(text));
  const peers = Object.entries(toObject(manifest['peerDependencies'])).filter(([peer]) => isPeer(peer));
  return `${JSON.stringify({ ...manifest, name, peerDependencies: Object.fromEntries(peers) }, null, 2)}\n`;
}

/** Runs the scripts of the package's `prepack`. Returns the JSON of the files that they write. */
function compile(sources: Files, compiler: string): Promise<Buffer> {
  return inScratchFolder(sources, async (cwd) => {
    mkdirSync(path.join(cwd, 'node_modules'));
    symlinkSync(compiler, path.join(cwd, 'node_modules/typescript'), 'junction');
    for (const script of ['build/main.mjs', 'build/stubs.mjs']) await runStep(cwd, ['node', script]);
    return Buffer.from(JSON.stringify(readFiles(cwd, ['dist', '**/*.js'])));
  });
}

function pack(files: Files, tarball: string): Promise<Buffer> {
  return inScratchFolder(files, async (cwd) => {
    await runStep(cwd, ['npm', 'pack', '--ignore-scripts', '--loglevel=error']);
    return readFileSync(path.join(cwd, path.basename(tarball)));
  });
}

/** The folder that outboxify is installed in may be read-only. */
async function inScratchFolder(files: Files, work: (folder: string) => Promise<Buffer>): Promise<Buffer> {
  const scratch = mkdtempSync(path.join(os.tmpdir(), 'outboxify-pack-'));
  try {
    for (const [file, text] of Object.entries(files)) {
      mkdirSync(path.join(scratch, file, '..'), { recursive: true });
      writeFileSync(path.join(scratch, file), text);
    }
    return await work(scratch);
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

/** Returns the function that puts it back. */
export function removeTarball(root: string, tarball: string): () => void {
  const file = path.resolve(root, tarball);
  const bytes = readFileSync(file);
  rmSync(file);
  return () => writeFileSync(file, bytes);
}

async function runStep(cwd: string, command: readonly string[]): Promise<void> {
  const logFile = path.join(cwd, 'pack.log');
  const { exitCode, ending } = await runCommand({
    command,
    cwd,
    // The Node on the path may be the service's old one, which cannot run the build.
    env: { PATH: [path.dirname(process.execPath), process.env['PATH']].join(path.delimiter) },
    logFile,
    limitMs: 600_000,
    stopsChildren: false,
    onTick: () => undefined,
  });
  if (exitCode === 0) return;
  throw new ToolError(`The runtime could not be packed (${ending}): ${readFileSync(logFile, 'utf8').trim()}`, {
    code: 'cannot-start',
    hint: `No file was changed. Run '${packCommand()}' beside the service's package.json, and then this command again.`,
  });
}
