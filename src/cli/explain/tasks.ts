/** Plans the task of each handler that `explain --format markdown` is asked about. */
import { analyseState } from '../../analysis/recent.js';
import { ToolError } from '../../core/errors.js';
import { brokerFindingOf, type Finding } from '../../core/finding.js';
import { handlerSubject } from '../../core/subject.js';
import { code } from '../../plan/markdown.js';
import type { HandlerFindings } from '../../rewrite/engine/codemod.js';
import { contextFor, type RewriteInput } from '../../rewrite/engine/context.js';
import { isPhp } from '../../rewrite/engine/languages.js';
import { changed } from '../../rewrite/engine/verification.js';
import { listPatchFaults } from '../../rewrite/php/task.js';
import { findingsOfHandler } from '../../rewrite/planner.js';
import { planTask } from '../../rewrite/task.js';
import { prepareUndo } from '../../rewrite/undo.js';
import type { Analysed } from '../rewrite/job.js';
import { isUnprotected, type Previews } from './preview.js';
import { renderTask } from './task.js';

export function listTasks(
  { context, analysis }: Analysed,
  all: readonly Finding[],
  preview: Previews,
): readonly string[] {
  const { findings: known } = analysis.result;
  const byHandler = new Map(
    all.map((each) => [`${each.handler.file}:${each.handler.span.start}`, brokerFindingOf(known, each) ?? each]),
  );
  return [...byHandler.values()].map((finding) => {
    const findings = findingsOfHandler(analysis, finding) ?? [finding];
    const subject = handlerSubject(
      finding.handler,
      finding.id,
      known.map(({ handler }) => handler),
    );
    const previews = findings.map((each) => preview(each));
    const isProtected = previews.every(
      (each, at) =>
        (findings[at]?.protection ?? each.protection) !== undefined && !isUnprotected(findings[at] ?? finding, each),
    );
    const { file } = finding.handler;
    const isFaulty =
      isPhp(file) && listPatchFaults(findings, contextFor(preview.inputFor(finding), file, {})).length > 0;
    if (isProtected && !isFaulty)
      return renderTask({ workspace: context.workspace, findings, previews, subject, task: null, followsUndo: false });
    context.out.progress('Drafting and checking the patch…');
    const current = { input: preview.inputFor(finding), findings };
    const undone =
      !isFaulty && findings.some(({ stage, event }) => stage !== 'legacy' && event === undefined)
        ? undo(current.input, findings, subject)
        : null;
    const { input, findings: own } = undone ?? current;
    const task = planTask(input, own, code);
    context.out.progress(null);
    const stated = previews.map((each, at) => ({ ...each, protection: findings[at]?.protection ?? each.protection }));
    return renderTask({
      workspace: input.workspace,
      findings: own,
      previews: stated,
      subject,
      task,
      followsUndo: undone !== null,
    });
  });
}

/** A patch by hand takes the place of a scope. Returns null if that has no record, or was edited. */
function undo(
  input: RewriteInput,
  [{ handler }]: HandlerFindings,
  subject: string,
): { readonly input: RewriteInput; readonly findings: HandlerFindings } | null {
  try {
    const workspace = changed(
      input.workspace,
      prepareUndo(input.workspace, input.config, subject, ['dual-publish']).changes,
    );
    const analysis = analyseState('proposed', workspace, input.config);
    const same = analysis.result.findings.find(
      (each) => each.handler.file === handler.file && each.handler.name === handler.name,
    );
    const findings = same && findingsOfHandler(analysis, same);
    return findings == null ? null : { input: { ...input, workspace, analysis }, findings };
  } catch (error) {
    if (error instanceof ToolError) return null;
    throw error;
  }
}
