import { serialize } from 'node:v8';
import type { SkippedFile } from '../core/report.js';
import { isScript } from '../frontends/typescript/parse.js';
import { FEWEST_FILES } from '../workspace/cache.js';
import { cacheKey, digestOf, restore, type Recorded } from '../workspace/result-cache.js';
import type { RereadWorkspace, Workspace } from '../workspace/workspace.js';

/** An edit of more files, such as a change of branch, is hardly ever without effect. */
const MOST_EDITED = 20;

/** What the work depends on besides the files that it reads itself. */
interface Inputs {
  readonly config: unknown;
  /** Scripts whose facts it is given. The texts of other scripts only decide which these are. */
  readonly scripts: ReadonlySet<string>;
  readonly skipped: readonly SkippedFile[];
  /** Each language has its own cache, because a cache holds one result. */
  readonly slot?: 'analysis' | 'phpAnalysis';
}

/**
 * Returns the cached result if no input file has changed. The result must be plain data.
 * If only some scripts have, `update` gets that result and their earlier texts; it returns null to have the work done.
 */
export function withAnalysisCache<T>(
  workspace: RereadWorkspace,
  { config, scripts, skipped, slot = 'analysis' }: Inputs,
  work: (workspace: Workspace) => T,
  update?: (found: T, oldTexts: ReadonlyMap<string, string>) => T | null,
): T {
  const cache = workspace.caches?.[slot];
  if (cache === undefined || workspace.texts.size < FEWEST_FILES) return work(workspace);
  const key = cacheKey(workspace, [config, [...scripts], skipped]);
  const cached = restore<Recorded<T>>(cache.get(key));
  if (cached !== null) {
    const changed = [...cached.seen].filter(([file, digest]) => digestOf(workspace.read(file)) !== digest);
    if (changed.length === 0) return cached.found;
    const oldTexts = changed.flatMap(([file, digest]) => {
      const text = scripts.has(file) && digest !== null ? cache.get(digest)?.toString() : undefined;
      return text === undefined ? [] : [[file, text] as const];
    });
    // The cache stays as it is, so that the next edit is compared with a whole analysis too.
    const isSmall = oldTexts.length === changed.length && changed.length <= MOST_EDITED;
    const updated = isSmall ? update?.(cached.found, new Map(oldTexts)) : null;
    if (updated != null) return updated;
  }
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
  const texts = [...(update === undefined ? [] : scripts)].map(
    (file) => [seen.get(file) ?? '', Buffer.from(workspace.read(file) ?? '')] as const,
  );
  cache.replace(new Map([[key, serialize({ seen, found } satisfies Recorded<T>)], ...texts]));
  return found;
}
