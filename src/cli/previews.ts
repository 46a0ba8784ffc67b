import type { Analysis } from '../analysis/analysis.js';
import type { Finding, Subscriber } from '../core/finding.js';
import { oncePerObject } from '../core/memo.js';
import { phaseCounter } from '../core/progress.js';
import type { RewriteVerdict } from '../plan/checklist.js';
import type { CommandContext } from './context.js';
import { createInboxPreview, createPreview, type Preview, type PreviewOf } from './explain/preview.js';
import { readFailedRewrites } from './failed-rewrites.js';
import { progressPrinter } from './progress-line.js';

/** Each plans a rewrite when it is first asked for, and shows that as progress. */
export interface Previews {
  readonly rewriteOf: PreviewOf;
  readonly inboxOf: (subscriber: Subscriber) => RewriteVerdict;
}

const known = new WeakMap<Analysis, Promise<Previews>>();

/** Returns the previews of the project that `analysis` was made of. */
export async function previewsOf(context: CommandContext, analysis: Analysis): Promise<Previews> {
  // Previews assume generated code that may be missing. With a copy, a real rewrite shares none of their memos.
  const { rewriteOf, inboxOf } = await known.getOrInsertComputed(analysis, () => create(context, { ...analysis }));
  const findReasons = readFailedRewrites(context.workspace);
  const findRefusal = oncePerObject((subject: Finding | Subscriber): Preview | null => {
    const reasons = findReasons(subject);
    return reasons.length === 0 ? null : { possible: false, reasons, patch: '' };
  });
  return {
    rewriteOf: (finding) => findRefusal(finding) ?? rewriteOf(finding),
    inboxOf: (subscriber) => findRefusal(subscriber) ?? inboxOf(subscriber),
  };
}

async function create(context: CommandContext, analysis: Analysis): Promise<Previews> {
  const { findings, subscribers } = analysis.result;
  const total = findings.length + subscribers.length;
  const onProgress = progressPrinter(context);
  if (total > 0) onProgress({ phase: 'planning', count: 1, total, file: '' });
  const count = phaseCounter(onProgress, 'planning', () => total);
  const [rewriteOf, inboxOf] = [await createPreview(analysis, context), await createInboxPreview(analysis, context)];
  return {
    rewriteOf: oncePerObject((finding) => {
      count(finding.handler.file);
      return rewriteOf(finding);
    }),
    inboxOf: oncePerObject((subscriber) => {
      count(subscriber.file);
      return inboxOf(subscriber);
    }),
  };
}
