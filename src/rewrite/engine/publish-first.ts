/**
 * Completes a rewrite with the answer `publish-first`, for both languages. The planner of a language returns only the
 * move of the publish. It is applied in memory, and the handler is planned again as if the user had written it so.
 */
import type { Edit } from '../../core/edit.js';
import { isStorable } from '../../core/finding.js';
import { oncePerObject } from '../../core/memo.js';
import type { CodemodResult, Question } from '../../core/outcome.js';
import { keepAssumedJoin } from '../../workspace/joins.js';
import type { Workspace } from '../../workspace/workspace.js';
import type { CodemodContext, HandlerFindings, Planned } from './codemod.js';
import { CANNOT_MOVE, PUBLISH_FIRST } from './questions/protection.js';
import { changed, toChanges } from './verification.js';

/** Returns `planned` itself unless it is such a move. Otherwise its edits are those of the move and of `plan` together. */
export function planAfterMove(
  planned: Planned,
  findings: HandlerFindings,
  context: CodemodContext,
  plan: (findings: HandlerFindings, context: CodemodContext) => Planned,
): Planned {
  const { result: move } = planned;
  if (move.kind !== 'edits' || move.isMoveOnly !== true) return planned;
  const [id = ''] = Object.keys(move.answers ?? {});
  const withAnswer = (value: string): CodemodContext => ({ ...context, answers: { ...context.answers, [id]: value } });
  const next = planAfterEdits(move.edits, findings, withAnswer('as-is'), plan);
  if (next === null || ('protection' in next.result && next.result.protection === 'gap')) {
    const asked = plan(findings, withAnswer(''));
    return { ...asked, result: withoutMove(asked.result, id) };
  }
  const { result } = next;
  if (result.kind !== 'edits') return next;
  const followUps = [...move.followUps, ...result.followUps];
  return { ...next, result: { ...result, followUps, answers: { ...result.answers, ...move.answers } } };
}

/**
 * Plans a handler as it is after some edits. In the result, one edit replaces each of their files. Returns null if the
 * handler then has no finding.
 */
export function planAfterEdits(
  edits: readonly Edit[],
  findings: HandlerFindings,
  context: CodemodContext,
  plan: (findings: HandlerFindings, context: CodemodContext) => Planned,
): Planned | null {
  const [{ handler }] = findings;
  const { workspace, analysis } = editedStates(context.workspace).getOrInsertComputed(JSON.stringify(edits), () => {
    const edited = changed(context.workspace, toChanges(context.workspace, edits));
    return { workspace: edited, analysis: context.analyse(edited) };
  });
  keepAssumedJoin(context.workspace, workspace, context.service);
  const start = edits
    .filter(({ file, end }) => file === handler.file && end <= handler.span.start)
    .reduce((at, edit) => at + edit.text.length - (edit.end - edit.start), handler.span.start);
  const [first, ...rest] = analysis.result.findings.filter(
    (each) => isStorable(each) && each.handler.file === handler.file && each.handler.span.start === start,
  );
  if (first === undefined) return null;
  const next = plan([first, ...rest], { ...context, workspace, analysis });
  const { result } = next;
  if (result.kind !== 'edits') return next;
  const files = [...new Set(edits.map(({ file }) => file))];
  const whole = files.map((file) => {
    const own = result.edits.filter((edit) => edit.file === file);
    const text = toChanges(workspace, own)[0]?.after ?? workspace.read(file) ?? '';
    return { file, start: 0, end: context.workspace.read(file)?.length ?? 0, text };
  });
  return {
    ...next,
    result: { ...result, edits: [...whole, ...result.edits.filter(({ file }) => !files.includes(file))] },
  };
}

const editedStates = oncePerObject((_: Workspace) => new Map<string, Pick<CodemodContext, 'workspace' | 'analysis'>>());

/** Takes the choice out of the question, once the move has turned out to leave a gap. */
function withoutMove(result: CodemodResult, id: string): CodemodResult {
  if (result.kind !== 'blocked') return result;
  const narrow = (question: Question): Question => ({
    ...question,
    choices: question.choices.filter(({ value }) => value !== PUBLISH_FIRST),
    notOffered: [...(question.notOffered ?? []), { value: PUBLISH_FIRST, reason: CANNOT_MOVE.noCall }],
  });
  return { ...result, questions: result.questions.map((each) => (each.id === id ? narrow(each) : each)) };
}
