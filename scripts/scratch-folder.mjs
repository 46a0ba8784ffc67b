import { readFileSync, statfsSync } from 'node:fs';
import { freemem, tmpdir } from 'node:os';

const inMemory = '/dev/shm';
const leastBytes = 4 * 2 ** 30;

/** Returns the folder for tests that write many small files, which is several times faster in memory. `TMPDIR` overrides it. */
export function scratchFolder() {
  return process.env.TMPDIR === undefined && isUsable() ? inMemory : tmpdir();
}

/** Containers often have little room there, or run no programs from it. */
function isUsable() {
  try {
    const { bavail, bsize } = statfsSync(inMemory);
    const isLarge = Math.min(bavail * bsize, freemem(), process.constrainedMemory() || Infinity) > leastBytes;
    return isLarge && !/ \/dev\/shm .*\bnoexec\b/.test(readFileSync('/proc/mounts', 'utf8'));
  } catch {
    return false;
  }
}
