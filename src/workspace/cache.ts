import { createHash } from 'node:crypto';
import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import os from 'node:os';
import path from 'node:path';

/** What earlier runs have worked out, by keys that tell all that it depends on. */
export interface Cache {
  get(key: string): Buffer | null;
  /** Keeps these for later runs, and nothing else. */
  replace(entries: ReadonlyMap<string, Buffer>): void;
}

/** Fewer files are read, and run, as fast as a cache. */
export const FEWEST_FILES = 50;

/** What is larger is not kept. In bytes. */
const LARGEST = 512 * 1024 * 1024;
/** Projects without `node_modules` that nobody has looked at for so long are forgotten. */
const DAYS = 30;
const DIGEST = 20;

/** The folders from which this process has removed the old caches. */
const cleaned = new Set<string>();

/** One of the caches of a project: in its `node_modules`, or else where the user's caches are. One that is broken counts as empty; one that can't be written is done without. */
export function openCache(
  root: string,
  name:
    | 'facts'
    | 'php-facts'
    | 'analysis'
    | 'php-analysis'
    | 'proposed'
    | 'php-proposed'
    | 'result'
    | 'plans'
    | 'obstacles'
    | 'refusals',
): Cache {
  const own = path.join(root, 'node_modules');
  const folder = existsSync(own) ? path.join(own, '.cache', 'outboxify') : path.join(userFolder(), 'outboxify');
  const file = path.join(folder, `${digest([root]).toString('hex').slice(0, 16)}.${name}.cache`);
  let known: ReadonlyMap<string, Buffer> | null = null;
  return {
    get: (key) => (known ??= readEntries(file)).get(key) ?? null,
    replace(entries) {
      try {
        write(file, entries);
        known = null;
        if (!existsSync(own) && !cleaned.has(folder)) forgetOld(folder);
      } catch {
        // The next run works it out anew.
      }
    },
  };
}

/** Returns what `make` has given for the same inputs, in any of the user's projects, or else calls it. */
export async function cacheForUser(inputs: readonly (string | Buffer)[], make: () => Promise<Buffer>): Promise<Buffer> {
  const file = path.join(userFolder(), 'outboxify', 'shared', `${digest(inputs).toString('hex')}.cache`);
  const known = readEntries(file).get('');
  if (known !== undefined) return known;
  const made = await make();
  try {
    write(file, new Map([['', made]]));
    forgetOld(path.dirname(file));
  } catch {
    // The next run makes it again.
  }
  return made;
}

function userFolder(): string {
  const { XDG_CACHE_HOME, LOCALAPPDATA } = process.env;
  if (XDG_CACHE_HOME !== undefined && path.isAbsolute(XDG_CACHE_HOME)) return XDG_CACHE_HOME;
  if (process.platform === 'win32') return LOCALAPPDATA ?? os.tmpdir();
  return path.join(os.homedir(), ...(process.platform === 'darwin' ? ['Library', 'Caches'] : ['.cache']));
}

/** The file: a digest of all that follows, the length of the index, the index (keys and lengths), the values. */
function readEntries(file: string): ReadonlyMap<string, Buffer> {
  const entries = new Map<string, Buffer>();
  try {
    const bytes = readFileSync(file);
    const rest = bytes.subarray(DIGEST);
    if (!digest([rest]).equals(bytes.subarray(0, DIGEST))) return entries;
    let at = 4 + rest.readUInt32LE(0);
    for (const [key, length] of JSON.parse(rest.toString('latin1', 4, at)) as [string, number][])
      entries.set(key, rest.subarray(at, (at += length)));
  } catch {
    // There is none.
  }
  return entries;
}

/** Readers find the old file or the new one, never a part. */
function write(file: string, entries: ReadonlyMap<string, Buffer>): void {
  const index = Buffer.from(JSON.stringify([...entries].map(([key, value]) => [key, value.length])), 'latin1');
  const size = Buffer.alloc(4);
  size.writeUInt32LE(index.length);
  const parts = [size, index, ...entries.values()];
  if (parts.reduce((sum, { length }) => sum + length, DIGEST) > LARGEST) return;
  mkdirSync(path.dirname(file), { recursive: true });
  const temporary = `${file}.${process.pid}`;
  try {
    writeParts(temporary, [digest(parts), ...parts]);
    renameSync(temporary, file);
  } catch (error) {
    rmSync(temporary, { force: true });
    throw error;
  }
}

/** One by one: joined, they would be in memory twice. */
function writeParts(file: string, parts: readonly Buffer[]): void {
  // It holds source code, and may lie outside the project.
  const descriptor = openSync(file, 'w', 0o600);
  try {
    for (const part of parts) writeFileSync(descriptor, part);
  } finally {
    closeSync(descriptor);
  }
}

function forgetOld(folder: string): void {
  cleaned.add(folder);
  const oldest = Date.now() - DAYS * 24 * 60 * 60 * 1000;
  for (const name of readdirSync(folder).filter((each) => each.includes('.cache')))
    if (statSync(path.join(folder, name)).mtimeMs < oldest) rmSync(path.join(folder, name), { force: true });
}

function digest(parts: readonly (string | Buffer)[]): Buffer {
  return parts.reduce((hash, part) => hash.update(part), createHash('sha1')).digest();
}
