import { createHash } from 'node:crypto';
import { deserialize, serialize } from 'node:v8';
import { ts } from '../core/typescript.js';
import { isScript } from '../frontends/typescript/parse.js';
import { FEWEST_FILES } from '../workspace/cache.js';
import { buildOf } from '../workspace/package.js';
import type { RereadWorkspace, Workspace } from '../workspace/workspace.js';

/** What some work on a project has found, and a digest of every text that it depends on. Null: there was none. */
interface Kept<T> {
  readonly seen: ReadonlyMap<string, string | null>;
  readonly found: T;
}

/** What some work depends on besides what it reads itself. */
interface Given {
  readonly config: unknown;
  /** Scripts whose facts it is given. The texts of others only tell which these are. */
  readonly scripts: ReadonlySet<string>;
}

/** Returns the cached result if no input file has changed. The result must be plain data. */
export function withAnalysisCache<T>(
  workspace: RereadWorkspace,
  { config, scripts }: Given,
  work: (workspace: Workspace) => T,
): T {
  const cache = workspace.caches?.analysis;
  if (cache === undefined || workspace.texts.size < FEWEST_FILES) return work(workspace);
  const key = digest(
    JSON.stringify([
      buildOf('.'),
      ts.version,
      process.versions.v8,
      config,
      [...scripts],
      workspace.files(),
      [...workspace.links()],
      workspace.surroundings?.files(),
    ]),
  );
  const kept = restored<T>(cache.get(key));
  if (kept !== null && [...kept.seen].every(([file, text]) => digestOf(workspace.read(file)) === text))
    return kept.found;
  const looked = new Set(scripts);
  const read = (file: string): string | null => {
    looked.add(file);
    return workspace.read(file);
  };
  const found = work({ ...workspace, read });
  const seen = new Map(
    [...workspace.texts].flatMap(([file, text]) =>
      looked.has(file) || !isScript(file) ? [[file, digestOf(text)] as const] : [],
    ),
  );
  cache.replace(new Map([[key, serialize({ seen, found } satisfies Kept<T>)]]));
  return found;
}

/** Null: nothing was kept, or it can't be read. */
function restored<T>(bytes: Buffer | null): Kept<T> | null {
  try {
    return bytes === null ? null : (deserialize(bytes) as Kept<T>);
  } catch {
    return null;
  }
}

function digestOf(text: string | null): string | null {
  return text === null ? null : digest(text);
}

function digest(text: string): string {
  return createHash('sha1').update(text).digest('base64');
}
