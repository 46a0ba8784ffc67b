import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import os from 'node:os';
import path from 'node:path';
import { ToolError } from '../core/errors.js';
import { toObject } from './json.js';
import { packageRoot, runtimeSources } from './package.js';
import { runCommand } from './run-command.js';
import { packCommand } from './runtime-package.js';

/**
 * Builds the tarball of the runtime's package as this file of a project. Returns false if it exists already.
 * `isPeer` chooses among the optional peers.
 */
export async function packRuntime(
  root: string,
  tarball: string,
  isPeer: (name: string) => boolean = () => true,
): Promise<boolean> {
  const target = path.resolve(root, tarball);
  if (existsSync(target)) return false;
  // The folder that outboxify is installed in may be read-only.
  const scratch = mkdtempSync(path.join(os.tmpdir(), 'outboxify-pack-'));
  try {
    const sources = path.join(packageRoot(), runtimeSources, '..');
    for (const name of ['src', 'build', 'package.json', 'README.md', 'LICENSE'])
      cpSync(path.join(sources, name), path.join(scratch, name), { recursive: true });
    keepPeers(path.join(scratch, 'package.json'), isPeer);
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

function keepPeers(file: string, isPeer: (name: string) => boolean): void {
  const manifest = toObject(JSON.parse(readFileSync(file, 'utf8')));
  const peers = Object.entries(toObject(manifest['peerDependencies'])).filter(([name]) => isPeer(name));
  writeFileSync(file, `${JSON.stringify({ ...manifest, peerDependencies: Object.fromEntries(peers) }, null, 2)}\n`);
}

/** Returns the function that puts it back. */
export function removeTarball(root: string, tarball: string): () => void {
  const file = path.resolve(root, tarball);
  const bytes = readFileSync(file);
  rmSync(file);
  return () => writeFileSync(file, bytes);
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
  throw new ToolError(`npm could not pack the runtime (${ending}): ${readFileSync(logFile, 'utf8').trim()}`, {
    code: 'cannot-start',
    hint: `No file was changed. Run '${packCommand()}' beside the service's package.json, and then this command again.`,
  });
}
