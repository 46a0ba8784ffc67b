/** Verifies many rewrites at the price of one. Only a failure makes it look for those at fault. */
import type { Analysis } from '../../analysis/analysis.js';
import { analyseState } from '../../analysis/recent.js';
import { lintChanges } from '../../editing/format.js';
import { checkTypes } from '../../editing/types-check.js';
import { chainAll, withChanges } from '../../workspace/changes.js';
import { resolveServices, serviceOf } from '../../workspace/services.js';
import type { Change } from '../../workspace/sink.js';
import { readingOnce, type Workspace } from '../../workspace/workspace.js';
import type { RewriteInput } from '../engine/context.js';
import { isPhp } from '../engine/languages.js';
import { compareOthers, compareSubject } from '../engine/scan-comparison.js';
import { checkPhpTexts } from '../php/verify.js';
import { checkScriptTexts } from '../typescript/verify.js';
import type { BatchMember } from './batch.js';

export type BatchResult =
  | { readonly workspace: Workspace; readonly analysis: Analysis }
  /** These have to be verified alone. */
  | { readonly suspects: readonly BatchMember[] };

/** Returns the project after a batch, if a scan of it shows what each rewrite has promised and no other change. */
export function verifyBatch(input: RewriteInput, batch: readonly BatchMember[]): BatchResult {
  const result = scanBatch(input, batch);
  if (result !== null) return result;
  let [passing, failing] = [0, batch.length];
  while (failing - passing > 1) {
    const middle = (passing + failing) >> 1;
    if (scanBatch(input, batch.slice(0, middle)) === null) failing = middle;
    else passing = middle;
  }
  return { suspects: batch.slice(passing, failing) };
}

/** Null if something else has changed, which does not tell who is at fault. */
function scanBatch(input: RewriteInput, batch: readonly BatchMember[]): BatchResult | null {
  const isOfPhp = batch.some(({ rewrite }) => isPhp(rewrite.subject.file));
  const checkTexts = isOfPhp ? checkPhpTexts : checkScriptTexts;
  const broken = batch.find(({ rewrite, changes }) => checkTexts(changes, rewrite.promised).problems.length > 0);
  if (broken !== undefined) return { suspects: [broken] };
  const workspace = readingOnce(withChanges(input.workspace, chainAll(batch.map(({ changes }) => changes))));
  const analysis = analyseState('proposed', workspace, input.config, input.onProgress);
  const scans = { before: input.analysis, after: analysis };
  const others = isOfPhp ? 'follow' : 'stay';
  const suspects = batch.filter(
    ({ rewrite }) =>
      compareSubject(scans, rewrite.promised, others) !== null || !rewrite.isSettledIn(analysis, workspace),
  );
  if (suspects.length > 0) return { suspects };
  const promises = batch.map(({ rewrite }) => rewrite.promised);
  return compareOthers(scans, promises, others) === null ? { workspace, analysis } : null;
}

/** The changes of several rewrites, each on top of those before it. */
type Series = readonly (readonly Change[])[];

/**
 * Applies the project's ESLint fixes to the final texts. Returns the same list if there are none. The earlier versions of
 * a fixed file get them too, since the undo records have to fit.
 */
export async function lintSeries(workspace: Workspace, series: Series): Promise<Series> {
  const versions = series.flat().map((change) => ({ ...change, before: workspace.read(change.file) }));
  const lint = async (changes: readonly Change[]): Promise<ReadonlyMap<Change | undefined, Change>> =>
    new Map((await lintChanges(workspace, changes)).map((change, at) => [changes[at], change]));
  const finals = await lint([...new Map(versions.map((change) => [change.file, change])).values()]);
  const fixedFiles = [...finals].flatMap(([plain, linted]) => (plain === linted ? [] : linted.file));
  if (fixedFiles.length === 0) return series;
  const earlier = await lint(versions.filter((change) => fixedFiles.includes(change.file) && !finals.has(change)));
  const remaining = versions.map((change) => finals.get(change) ?? earlier.get(change) ?? change);
  const texts = new Map<string, string | null>();
  return series.map(({ length }) =>
    remaining.splice(0, length).map((change) => {
      const before = texts.get(change.file) ?? change.before;
      texts.set(change.file, change.after);
      return { ...change, before };
    }),
  );
}

export interface SeriesTypes {
  /** The files with a new type error. */
  readonly failing: ReadonlySet<string>;
  readonly checked: ReadonlySet<string>;
}

/** Type-checks the final texts, once for each service. */
export function checkSeriesTypes({ workspace, config, onProgress }: RewriteInput, series: Series): SeriesTypes {
  const services = resolveServices(workspace, config);
  const [failing, checked] = [new Set<string>(), new Set<string>()];
  const all = chainAll(series);
  for (const [root, own] of Map.groupBy(all, ({ file }) => serviceOf(services, file)?.root ?? '.')) {
    onProgress?.({ phase: 'types', count: 1, total: 1, file: own[0]?.file ?? root });
    const types = checkTypes(workspace, own, root, all);
    if (types === null) continue;
    for (const { file } of own) {
      if (types.isComplete) checked.add(file);
      if ([...types.errors, ...types.reserved].some((error) => error.startsWith(`${file}: `))) failing.add(file);
    }
  }
  return { failing, checked };
}
