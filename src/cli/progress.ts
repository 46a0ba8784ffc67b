import type { Progress } from '../plan/next.js';
import { baselineFile, parseBaseline } from '../workspace/baseline.js';
import { configFileName } from '../workspace/config.js';
import type { CommandContext } from './context.js';
import type { ReadProject } from './facts.js';
import { planFile } from './plan/index.js';
import { previewsOf } from './previews.js';

/** How far the project is, and what can be done next. */
export async function readProgress(context: CommandContext, { analysis, facts }: ReadProject): Promise<Progress> {
  const { workspace } = context;
  const { rewriteOf, inboxOf } = await previewsOf(context, analysis);
  return {
    facts,
    hasConfig: workspace.read(configFileName) !== null,
    hasPlan: workspace.read(planFile) !== null,
    hasBaseline: parseBaseline(workspace.read(baselineFile)) !== null,
    canInbox: (subscriber) => {
      const { possible, reasons } = inboxOf(subscriber);
      return possible || reasons.every(({ code }) => code === 'unanswered');
    },
    // Gates are checked elsewhere, and a question is asked when the step is taken.
    canRewrite: ({ findings }) =>
      findings
        .map(rewriteOf)
        .every(
          ({ possible, reasons }) =>
            possible || reasons.every(({ code }) => code === 'gate-not-met' || code === 'unanswered'),
        ),
  };
}
