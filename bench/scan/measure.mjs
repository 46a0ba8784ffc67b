// Time and memory of whole processes.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';

/** For the projects that are scanned, and their caches; gone when the benchmark ends. */
export const temporary = mkdtempSync(path.join(os.tmpdir(), 'outboxify-bench-'));
process.on('exit', () => rmSync(temporary, { recursive: true, force: true }));

/** A module that tells the most memory that the process had, in KiB. */
const memory = `data:text/javascript,process.on('exit',()=>process.stderr.write('maxRSS '+process.resourceUsage().maxRSS+'\\n'))`;
export const scan = [process.execPath, '--import', memory, path.resolve(import.meta.dirname, '../../bin/outboxify.js'), 'scan'];

/** Seconds of one run, its output, and the most memory in MB where the command tells. Null: the command is not there. Throws when it fails: exit code 1 is an answer. */
export function measure([command, ...args], folder) {
  const started = performance.now();
  const { error, status, signal, stderr, stdout } = spawnSync(command, args, { cwd: folder, encoding: 'utf8', maxBuffer: 1 << 30, env: { ...process.env, XDG_CACHE_HOME: temporary } });
  if (error?.code === 'ENOENT') return null;
  if (error) throw error;
  if (status !== 0 && status !== 1) throw new Error(`${command} ended with ${signal ?? status}: ${stderr}`);
  const rss = /maxRSS (\d+)/.exec(stderr)?.[1];
  return { seconds: (performance.now() - started) / 1000, megabytes: rss === undefined ? null : Math.round(Number(rss) / 1024), stdout };
}
