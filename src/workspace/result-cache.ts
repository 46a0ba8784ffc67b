import { createHash } from 'node:crypto';
import { deserialize, serialize } from 'node:v8';
import { FEWEST_FILES } from './cache.js';
import { buildOf } from './package.js';
import type { Workspace } from './workspace.js';

/** A result, with every file that was read for it, in the order of reading. */
export interface Recorded<T> {
  /** The digest of each file's text. Null: it was missing or skipped. */
  readonly seen: ReadonlyMap<string, string | null>;
  readonly found: T;
}

interface RecordedResult<T> extends Recorded<T> {
  /** Why files were skipped, as JSON. */
  readonly skipped: string;
}

/**
 * Returns the cached result if the list of files, `inputs` and the content of every file that `work` read are unchanged.
 * Modification times are never trusted. `work` must use only the workspace that it is given and return plain data.
 * `workspace` should read each file once, so that the digests are those of the texts that `work` saw.
 */
export async function withResultCache<T>(
  workspace: Workspace,
  { name, inputs }: { readonly name: 'result' | 'plans' | 'obstacles'; readonly inputs: unknown },
  work: (workspace: Workspace) => Promise<T>,
): Promise<T> {
  const cache = workspace.caches?.[name];
  if (cache === undefined || workspace.files().length < FEWEST_FILES) return work(workspace);
  const key = cacheKey(workspace, [inputs, workspace.skipped()]);
  const skippedBefore = new Set(workspace.skipped());
  // Checking the cache may read a file that the work no longer asks for. That one must not be reported as skipped.
  const skippedAmong = (files: ReadonlyMap<string, unknown>): ReturnType<Workspace['skipped']> =>
    workspace.skipped().filter((each) => skippedBefore.has(each) || files.has(each.file));
  const cached = restore<RecordedResult<T>>(cache.get(key));
  if (cached !== null && isCurrent(workspace, cached) && JSON.stringify(skippedAmong(cached.seen)) === cached.skipped)
    return cached.found;
  const seen = new Map<string, string | null>();
  const read = (file: string): string | null => {
    const text = workspace.read(file);
    if (!seen.has(file)) seen.set(file, digestOf(text));
    return text;
  };
  const found = await work({ ...workspace, read, skipped: () => skippedAmong(seen) });
  const recorded: RecordedResult<T> = { seen, found, skipped: JSON.stringify(skippedAmong(seen)) };
  cache.replace(new Map([[key, serialize(recorded)]]));
  return found;
}

/** Returns a key that changes with `inputs`, with outboxify's own code, and with the names of the project's files. */
export function cacheKey(workspace: Workspace, inputs: unknown): string {
  const { root, surroundings } = workspace;
  return digest(
    JSON.stringify([
      buildOf('.'),
      process.versions.v8,
      inputs,
      root,
      workspace.files(),
      workspace.declarations(),
      [...workspace.links()],
      surroundings && [surroundings.root, surroundings.project, surroundings.files()],
    ]),
  );
}

/** Whether every file still has the recorded text. */
export function isCurrent(workspace: Workspace, { seen }: Recorded<unknown>): boolean {
  for (const [file, known] of seen) if (digestOf(workspace.read(file)) !== known) return false;
  return true;
}

/** Returns null if nothing was cached, or if it cannot be read. */
export function restore<T>(bytes: Buffer | null): T | null {
  try {
    return bytes === null ? null : (deserialize(bytes) as T);
  } catch {
    return null;
  }
}

export function digestOf(text: string | null): string | null {
  return text === null ? null : digest(text);
}

function digest(text: string): string {
  return createHash('sha1').update(text).digest('base64');
}
