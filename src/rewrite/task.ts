/**
 * Plans the task for a handler that no rewrite protects. Its patch is shown only after it was completed and verified in
 * memory, as `rewrite` will do with it.
 */
import { isStorable } from '../core/finding.js';
import type { Edit } from '../core/edit.js';
import type { CodemodResult, Protection, Question, Reason } from '../core/outcome.js';
import { canLoseEvent, weakestOf } from '../core/protection.js';
import { Refusal } from '../editing/refusal.js';
import { keepAssumedJoin } from '../workspace/joins.js';
import type { Change } from '../workspace/sink.js';
import type { CodemodContext, HandlerFindings } from './engine/codemod.js';
import { contextFor, type RewriteInput } from './engine/context.js';
import type { Quote, TaskOutline, TaskPlanner } from './engine/hand-task.js';
import { toRefusal } from './engine/internal-error.js';
import { isPhp } from './engine/languages.js';
import { refuse } from './engine/refusal.js';
import { changed, toChanges } from './engine/verification.js';
import { phpTask } from './php/task.js';
import { verifyPhp } from './php/verify.js';
import { planRewrite } from './planner.js';
import { nodeTask } from './typescript/task.js';
import { verifyTypescript } from './typescript/verify.js';

export interface HandPatch {
  readonly changes: readonly Change[];
  /** That of the messages which it stores, once it is completed. */
  readonly protection: Protection;
  /** What its completion asks, each with the answer that gives that protection. */
  readonly questions: readonly (Question & { readonly answer: string })[];
}

export interface HandTask extends TaskOutline {
  /** Null if there is a blocker or an obstacle. */
  readonly patch: HandPatch | null;
  /** Why the steps cannot be printed as a patch. */
  readonly obstacles: readonly Reason[];
}

const MOST_ROUNDS = 4;

export function planTask(input: RewriteInput, findings: HandlerFindings, quote: Quote): HandTask {
  const [{ handler }] = findings;
  const context = contextFor(input, handler.file, {});
  const planner = isPhp(handler.file) ? phpTask : nodeTask;
  const outline = planner.outline(findings, context, quote);
  if (outline.blockers.length > 0) return { ...outline, patch: null, obstacles: [] };
  try {
    const judge = outline.endsFinding === true ? planner.judge : undefined;
    const patch = verify(input, context, findings, planner.draft(findings, context), judge);
    return { ...outline, patch, obstacles: [] };
  } catch (error) {
    return {
      ...outline,
      patch: null,
      obstacles: [error instanceof Refusal ? error.reason : toRefusal(error, handler)],
    };
  }
}

/** Throws the reason for which the patch would not be completed, or would not protect. */
function verify(
  input: RewriteInput,
  context: CodemodContext,
  findings: HandlerFindings,
  edits: readonly Edit[],
  judge: TaskPlanner['judge'],
): HandPatch {
  const { workspace, config, analysis: before, onProgress } = input;
  const changes = toChanges(workspace, edits);
  const patched = changed(workspace, changes);
  keepAssumedJoin(workspace, patched, context.service);
  const after = {
    ...context,
    workspace: patched,
    analysis: context.analyse(patched),
    readCommitted: (file: string) => workspace.read(file),
  };
  if (judge !== undefined) return { changes, protection: judge(findings, context, after), questions: [] };
  const { result, questions } = complete(findAgain(findings, after), after);
  const completion = toChanges(patched, result.edits, result.newFiles);
  const final = changed(patched, completion);
  const files = [...new Set([...changes, ...completion].map(({ file }) => file))];
  const all = files.map((file) => ({ file, before: workspace.read(file), after: final.read(file) }));
  const promised = { kind: 'handler', findings, stage: 'dual-publish', untouched: result.untouched } as const;
  const check = isPhp(findings[0].handler.file) ? verifyPhp : verifyTypescript;
  const [problem] = check({
    workspace,
    config,
    before,
    changes: all,
    serviceRoot: context.service.root,
    promised,
    onProgress,
  }).problems;
  if (problem !== undefined) throw toError(problem);
  const stored = (result.record?.messages ?? []).filter(({ sender }) => sender !== 'none');
  const protection = weakestOf(stored.map((each) => each.protection)) ?? 'gap';
  if (canLoseEvent(protection))
    refuse(
      'nothing-to-protect',
      stored.flatMap(({ cause }) => cause.facts)[0]?.text ??
        'The write would not share its transaction with the event.',
    );
  return { changes, protection, questions };
}

function findAgain(findings: HandlerFindings, { analysis }: CodemodContext): HandlerFindings {
  const [{ handler }] = findings;
  const named = analysis.result.findings.filter(
    (each) => isStorable(each) && each.handler.file === handler.file && each.handler.name === handler.name,
  );
  const own =
    named.find(({ id }) => findings.some((each) => each.id === id)) ??
    named.find(({ event }) => event !== undefined) ??
    named[0];
  const [first, ...others] = named.filter((each) => each.handler.span.start === own?.handler.span.start);
  return first === undefined ? refuse('scan-differs', 'A scan would no longer find the handler.') : [first, ...others];
}

/** Gives each question its recommended choice, or its first. */
function complete(
  findings: HandlerFindings,
  context: CodemodContext,
): Pick<HandPatch, 'questions'> & { readonly result: CodemodResult & { readonly kind: 'edits' } } {
  const questions: HandPatch['questions'][number][] = [];
  for (let round = 1; ; round += 1) {
    const answers = { ...context.answers, ...Object.fromEntries(questions.map(({ id, answer }) => [id, answer])) };
    const { result } = planRewrite(findings, 'dual-publish', { ...context, answers });
    if (result.kind === 'edits') return { result, questions };
    if (result.kind !== 'blocked') throw toError(result.reason);
    if (result.reasons[0] !== undefined) throw toError(result.reasons[0]);
    if (round === MOST_ROUNDS) refuse('unanswered', result.questions[0]?.text ?? '');
    questions.push(
      ...result.questions.map((each) => ({ ...each, answer: (each.recommended ?? each.choices[0])?.value ?? '' })),
    );
  }
}

/** The lines that such a reason cites are those of the patched code, so it goes without their numbers. */
function toError({ code, message }: Reason): Refusal {
  return new Refusal(code, message.replace(/(?<=\.\w+):\d+\)/g, ')'));
}
