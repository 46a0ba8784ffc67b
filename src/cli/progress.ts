import type { Progress } from '../plan/next.js';
import { baselineFile, parseBaseline } from '../workspace/baseline.js';
import { configFileName } from '../workspace/config.js';
import type { CommandContext } from './context.js';
import { createInboxPreview, createPreview } from './explain/preview.js';
import type { ReadProject } from './facts.js';
import { planFile } from './plan/index.js';

/** Previews that the caller already has. They cache their results, which are slow to compute. */
interface Previews {
  readonly rewriteOf: Awaited<ReturnType<typeof createPreview>>;
  readonly inboxOf: Awaited<ReturnType<typeof createInboxPreview>>;
}

/** How far the project is, and what can be done next. */
export async function readProgress(
  context: CommandContext,
  { analysis, facts }: ReadProject,
  known?: Previews,
): Promise<Progress> {
  const { workspace } = context;
  const preview = known?.rewriteOf ?? (await createPreview(analysis, context));
  const inboxPreview = known?.inboxOf ?? (await createInboxPreview(analysis, context));
  return {
    facts,
    hasConfig: workspace.read(configFileName) !== null,
    hasPlan: workspace.read(planFile) !== null,
    hasBaseline: parseBaseline(workspace.read(baselineFile)) !== null,
    canInbox: (subscriber) => {
      const { possible, reasons } = inboxPreview(subscriber);
      return possible || reasons.every(({ code }) => code === 'unanswered');
    },
    // Gates are checked elsewhere, and a question is asked when the step is taken.
    canRewrite: ({ findings }) =>
      findings
        .map(preview)
        .every(
          ({ possible, reasons }) =>
            possible || reasons.every(({ code }) => code === 'gate-not-met' || code === 'unanswered'),
        ),
  };
}
