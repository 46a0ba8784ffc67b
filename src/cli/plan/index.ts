import { UsageError } from '../../core/errors.js';
import { exitCode, type ExitCode } from '../../core/exit-code.js';
import { listNotRead, notReadSentence } from '../../core/not-read.js';
import type { ChangeOutcome } from '../../core/outcome.js';
import { checklist } from '../../plan/checklist.js';
import { mergeDocument } from '../../plan/document.js';
import { putGapsLast } from '../../plan/gaps.js';
import { nextLine } from '../../plan/next.js';
import { overviewOf } from '../../plan/overview.js';
import { overviewBlock, planMapSize } from '../../plan/overview-block.js';
import { isSecondHalfOptional, SECOND_HALF } from '../../plan/recovery.js';
import { printable } from '../../report/text.js';
import { baselineFile, parseBaseline } from '../../workspace/baseline.js';
import { toProjectPath } from '../../workspace/disk.js';
import { openContext, type CommandContext } from '../context.js';
import { withExemptions } from '../exemptions.js';
import { noteNotRead, readProject } from '../facts.js';
import { saveChanges } from '../git/save.js';
import { planSummary } from '../git/summaries.js';
import type { PlanOptions } from '../options.js';
import { previewsOf } from '../previews.js';
import { readProgress } from '../progress.js';
import { adviseNext } from '../embedding.js';

export const planFile = 'OUTBOX-MIGRATION.md';

/** `outboxify plan`: writes the checklist, or brings it up to date. */
export async function runPlan(options: PlanOptions): Promise<ExitCode> {
  const context = await openContext(options);
  const { workspace, cwd } = context;
  const file = options.output === undefined ? planFile : toProjectPath(cwd, options.output);
  if (!/\.(md|markdown)$/i.test(file))
    throw new UsageError(`The plan is written in Markdown, and '${file}' does not end in '.md'.`, {
      code: 'bad-plan-file',
      hint: `Name a file such as '--output ${planFile}'.`,
    });
  const { analysis, facts } = await readProject(context);
  noteNotRead(context, analysis);
  const { rewriteOf, inboxOf } = await previewsOf(context, analysis);
  const notRead = notReadSentence(listNotRead(analysis.result));
  // The plan exists once this run ends, so writing it is not one of its next steps.
  const progress = {
    ...(await readProgress(context, { analysis, facts })),
    hasPlan: true,
    facts: { ...facts, handlers: putGapsLast(facts.handlers, rewriteOf) },
  };
  const steps = checklist({
    notRead,
    facts,
    rewriteOf,
    inboxOf,
    hasBaseline: parseBaseline(workspace.read(baselineFile)) !== null,
  });
  const blocks = [overviewBlock(overviewOf(progress, planMapSize), notRead), ...steps];
  const before = workspace.read(file);
  const after = mergeDocument(before, blocks, { title: 'Outbox migration', file });
  const outcome = await saveChanges(
    context,
    { ...options, write: options.dryRun !== true },
    await withExemptions(context, [{ file, before, after }]),
    planSummary(file),
  );
  report(context, {
    options,
    outcome,
    file,
    after,
    notRead,
    isRestOptional: isSecondHalfOptional(facts),
    next: nextLine(progress),
  });
  return exitCode.ok;
}

interface Result {
  readonly options: PlanOptions;
  readonly outcome: ChangeOutcome;
  readonly file: string;
  readonly after: string;
  readonly notRead: string | null;
  readonly isRestOptional: boolean;
  readonly next: string | null;
}

function report(
  { out }: CommandContext,
  { options, outcome, file, after, notRead, isRestOptional, next }: Result,
): void {
  if (options.format === 'json') {
    out.print(JSON.stringify(outcome, null, 2));
    return;
  }
  if (outcome.outcome === 'dry-run') {
    out.print(outcome.patch.replace(/\n$/, ''));
    return;
  }
  const done = after.match(/^- \[x\]/gim)?.length ?? 0;
  const all = after.match(/^- \[[ x]\]/gim)?.length ?? 0;
  const what = outcome.outcome === 'nothing-to-do' ? `${file} is up to date` : `Wrote ${file}`;
  out.print(`${what}: ${done} of ${all} steps are done.`);
  if (isRestOptional) out.print(SECOND_HALF);
  for (const line of adviseNext(next)) out.print(line);
  if (notRead !== null) out.print(printable(notRead));
}
