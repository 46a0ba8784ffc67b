import { serialize } from 'node:v8';
import type { Config } from '../core/config.js';
import type { SkippedFile } from '../core/report.js';
import { isScript } from '../frontends/typescript/parse.js';
import { FEWEST_FILES } from '../workspace/cache.js';
import { cacheKey, digestOf, isCurrent, restore, type Recorded } from '../workspace/result-cache.js';
import type { RereadWorkspace, Workspace } from '../workspace/workspace.js';

/** What the work depends on besides the files that it reads itself. */
interface Inputs {
  readonly config: Config;
  /** Scripts whose facts it is given. The texts of other scripts only decide which these are. */
  readonly scripts: ReadonlySet<string>;
  readonly skipped: readonly SkippedFile[];
  /** Each language has its own cache, because a cache holds one result. */
  readonly slot?: 'analysis' | 'phpAnalysis';
}

/** Returns the cached result if every input file is as in the last analysis, or as the last verified change left it. The result must be plain data. */
export function withAnalysisCache<T>(
  workspace: RereadWorkspace,
  { config, scripts, skipped, slot = 'analysis' }: Inputs,
  work: (workspace: Workspace) => T,
): T {
  const cache = workspace.caches?.[slot];
  if (cache === undefined || workspace.texts.size < FEWEST_FILES) return work(workspace);
  // A rewrite adds its answers to the configuration, and only planning reads them.
  const key = cacheKey(workspace, [{ ...config, answers: undefined }, [...scripts], skipped]);
  const cached = restore<Recorded<T>>(cache.get(key));
  if (cached !== null && isCurrent(workspace, cached)) return cached.found;
  const bytes = workspace.caches?.[slot === 'analysis' ? 'proposed' : 'phpProposed']?.get(key) ?? null;
  const proposed = restore<Recorded<T>>(bytes);
  if (bytes !== null && proposed !== null && isCurrent(workspace, proposed)) {
    // The next change that is tried overwrites the proposed one.
    cache.replace(new Map([[key, bytes]]));
    return proposed.found;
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
  cache.replace(new Map([[key, serialize({ seen, found } satisfies Recorded<T>)]]));
  return found;
}
