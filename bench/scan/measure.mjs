// Time and memory of whole processes.
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import os from 'node:os';
import path from 'node:path';

/** For the projects that are scanned, and their caches; gone when the benchmark ends. */
export const temporary = mkdtempSync(path.join(os.tmpdir(), 'outboxify-bench-'));
process.on('exit', () => rmSync(temporary, { recursive: true, force: true }));

/** A module that prints the peak memory of its process in KiB, and the CPU time of all its threads in microseconds. */
const usage = `data:text/javascript,process.on('exit',()=>{const u=process.resourceUsage();process.stderr.write('usage '+u.maxRSS+' '+(u.userCPUTime+u.systemCPUTime)+'\\n')})`;

/** Returns the command that scans with the build in a folder. */
export const scanWith = (build) => [process.execPath, '--import', usage, path.resolve(build, 'bin/outboxify.js'), 'scan'];
export const scan = scanWith(path.resolve(import.meta.dirname, '../..'));

/**
 * Returns the wall time of one run and its output; for a scan, also CPU time and peak memory. Null: the command is not installed.
 * Throws when it fails; exit code 1 is an answer.
 */
export function measure([command, ...args], folder) {
  const started = performance.now();
  const { error, status, signal, stderr, stdout } = spawnSync(command, args, { cwd: folder, encoding: 'utf8', maxBuffer: 1 << 30, env: { ...process.env, XDG_CACHE_HOME: temporary } });
  const seconds = (performance.now() - started) / 1000;
  if (error?.code === 'ENOENT') return null;
  if (error) throw error;
  if (status !== 0 && status !== 1) throw new Error(`${command} ended with ${signal ?? status}: ${stderr}`);
  const used = /^usage (\d+) (\d+)$/m.exec(stderr);
  return { seconds, cpu: used && Number(used[2]) / 1e6, megabytes: used && Math.round(Number(used[1]) / 1024), stdout, stderr };
}
