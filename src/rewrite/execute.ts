/**
 * Turns the plan of a rewrite into changes that are safe to write, or into the reasons why there are none. Nothing here
 * writes a file.
 *
 * `prepareRewrite` (for a handler) and `prepareInbox` (for a subscriber) plan the edits, format and lint the result,
 * and verify it in memory. They then plan once more on that result, which must find nothing left to do.
 * `previewRewrite` and `previewInbox` only plan.
 */
import type { Analysis } from '../analysis/analysis.js';
import type { ServiceConfig } from '../core/config.js';
import { brokerFindingOf, isNotification, type Finding, type Subscriber } from '../core/finding.js';
import { toNote, type Note } from '../core/note.js';
import type { CodemodResult, Protection, Protections, Question, Reason } from '../core/outcome.js';
import type { PlannedMessages, RewriteRecord } from '../core/rewrite-record.js';
import { encodingProblems } from '../editing/encoding.js';
import { formatChanges, formatNewChanges, lintChanges } from '../editing/format.js';
import { warnOfStyleTool } from '../workspace/style-warnings.js';
import { toPatch } from '../workspace/patch.js';
import type { Change } from '../workspace/sink.js';
import { takeStyleWarnings } from '../workspace/style-warnings.js';
import type { Workspace } from '../workspace/workspace.js';
import type { CodemodContext, HandlerFindings, Planned, RewriteStage } from './engine/codemod.js';
import { contextFor, type RewriteInput, type RewriteWishes } from './engine/context.js';
import { INTERNAL_ERROR, toRefusal } from './engine/internal-error.js';
import { noteGuesses } from './engine/guesses.js';
import { isPhp } from './engine/languages.js';
import { withoutRefusedChoices } from './engine/refused-choices.js';
import { changed, toChanges, type Promised, type UnverifiedRewrite } from './engine/verification.js';
import { isSwitchOn } from './php/integration/publish.js';
import { PLAIN_TRANSACTION } from './php/planner.js';
import { breakLongLines as breakLongPhpLines } from './php/reading/source/long-lines.js';
import { checkPhpTexts, verifyPhp } from './php/verify.js';
import { findingsOfHandler, planInbox, planRewrite } from './planner.js';
import { breakLongLines } from './typescript/writing/edits/long-lines.js';
import { noteExactAssertions } from './typescript/writing/project-tests/publish-tests.js';
import { withLessRecovery } from './typescript/writing/recovery/plan-recovery.js';
import { checkFreshPatch } from './typescript/fresh-patch.js';
import { checkScriptTexts, verifyTypescript } from './typescript/verify.js';
import { checkCallersProtection } from './typescript/weakened-callers.js';

/** A rewrite that is verified, or the reasons why there is none. */
export interface Prepared {
  readonly changes: readonly Change[];
  /** Why nothing is changed; empty when there are changes. */
  readonly reasons: readonly Reason[];
  readonly questions?: readonly Question[];
  /** The code to write by hand. */
  readonly snippet?: string | undefined;
  /** The answers that the changes rest on. */
  readonly answers?: Readonly<Record<string, string>>;
  /** What a crash can leave after a rewrite to dual-publish. */
  readonly protection?: Protection | undefined;
  readonly protections?: Protections | undefined;
  readonly record?: RewriteRecord | undefined;
  readonly codemod: string | null;
  readonly followUps: readonly Note[];
  /** Set if the rewrite was planned and then refused, which no preview can tell. */
  readonly failedVerification?: true;
  /** Set with `defersVerification`: the changes must not be written until a batch has verified this. */
  readonly unverified?: UnverifiedRewrite | undefined;
  /** Whether types could be checked. */
  readonly typesChecked: boolean;
}

/** Plans and verifies the rewrite of a handler. Writes nothing. */
export async function prepareRewrite(
  input: RewriteInput,
  findings: HandlerFindings,
  to: RewriteStage,
  wishes: RewriteWishes = {},
): Promise<Prepared> {
  const prepared = await prepareHandler(input, findings, to, wishes);
  const { file } = findings[0].handler;
  const hasIdInBody = prepared.changes.length > 0 && prepared.followUps.some(({ kind }) => kind === 'body-id');
  if (to !== 'dual-publish' || isPhp(file) || !hasIdInBody) return prepared;
  const assertions = noteExactAssertions(findings, contextFor(input, file, wishes));
  return { ...prepared, followUps: [...prepared.followUps, ...assertions] };
}

/** Prepares a handler's rewrite. If recovery or the explicit form may be why it fails, tries again without that. */
async function prepareHandler(
  input: RewriteInput,
  findings: HandlerFindings,
  to: RewriteStage,
  wishes: RewriteWishes,
  context = contextFor(input, findings[0].handler.file, wishes),
): Promise<Prepared> {
  const [{ handler }] = findings;
  const planned = planForUser(findings, to, context);
  const untouched = planned.result.kind === 'edits' ? planned.result.untouched : [];
  const first = await prepare(input, {
    planned,
    subject: handler,
    service: context.service,
    promised: { kind: 'handler', findings, stage: to, untouched },
    replan: (analysis, workspace) =>
      replanHandler(analysis, findings, to, contextFor({ ...input, analysis, workspace }, handler.file, wishes)),
  });
  if (first.reasons.length === 0) {
    const guessed = noteGuesses(first, context, (other) => planRewrite(findings, to, other).result);
    return { ...first, followUps: [...first.followUps, ...guessed] };
  }
  const simpler = withScope(first, planned.result, context) ?? withLessRecovery(planned.result, context);
  const second = simpler === null ? first : await prepareHandler(input, findings, to, wishes, simpler);
  return second.reasons.length === 0 ? second : first;
}

/** Like `planRewrite`, for a plan whose questions are shown. */
function planForUser(findings: HandlerFindings, to: RewriteStage, context: CodemodContext): Planned {
  const planned = planRewrite(findings, to, context);
  return withoutRefusedChoices(planned, context, (other) => planRewrite(findings, to, other).result);
}

/** Returns a context for a scope if the explicit form, which nobody has asked for, has failed its verification. */
function withScope(failed: Prepared, result: CodemodResult, context: CodemodContext): CodemodContext | null {
  const isExplicit = result.kind === 'edits' && /^(?:outbox-event|explicit)$/.test(result.record?.form ?? '');
  return isExplicit && failed.failedVerification === true && (context.form ?? context.service.form ?? null) === null
    ? { ...context, form: 'captured' }
    : null;
}

/** Plans and verifies the rewrite of a subscriber. Writes nothing. */
export async function prepareInbox(
  input: RewriteInput,
  subscriber: Subscriber,
  wishes: RewriteWishes = {},
): Promise<Prepared> {
  const planned = planInbox(subscriber, contextFor(input, subscriber.file, wishes));
  const prepared = await verifyInbox(input, subscriber, wishes, planned);
  if (prepared.failedVerification !== true || wishes.transaction !== undefined) return prepared;
  // Nobody has asked for the transaction, so a claim may take its place.
  const claim = planInbox(subscriber, contextFor(input, subscriber.file, { ...wishes, transaction: false }));
  return claim.codemod === planned.codemod ? prepared : verifyInbox(input, subscriber, wishes, claim);
}

function verifyInbox(
  input: RewriteInput,
  subscriber: Subscriber,
  wishes: RewriteWishes,
  planned: Planned,
): Promise<Prepared> {
  const context = contextFor(input, subscriber.file, wishes);
  return prepare(input, {
    planned,
    subject: subscriber,
    service: context.service,
    promised: { kind: 'subscriber', subscriber },
    replan: (analysis, workspace) => {
      const same = analysis.result.subscribers.find(
        ({ file, name, destination }) =>
          file === subscriber.file && name === subscriber.name && destination === subscriber.destination,
      );
      if (same === undefined) return null;
      const { onlyJob } = subscriber;
      return planInbox(
        onlyJob === undefined ? same : { ...same, onlyJob },
        contextFor({ ...input, analysis, workspace }, subscriber.file, wishes),
      );
    },
  });
}

/** What the verification needs to know of a planned rewrite, whether of a handler or of a subscriber. */
interface RewriteTask {
  readonly planned: Planned;
  readonly subject: Finding['handler'] | Subscriber;
  readonly service: ServiceConfig;
  readonly promised: Promised;
  /** Plans the same rewrite on its own result. Null if the scan no longer finds the subject. */
  replan(analysis: Analysis, workspace: Workspace): Planned | null;
}

/** Like `formatAndVerify`, but an unexpected error becomes a refusal of this one rewrite. */
async function prepare(input: RewriteInput, task: RewriteTask): Promise<Prepared> {
  const prepared = await formatAndVerify(input, task).catch((error: unknown): Prepared => {
    const reason = toRefusal(error, task.subject);
    return { changes: [], reasons: [reason], codemod: task.planned.codemod, followUps: [], typesChecked: false };
  });
  const hasFailed = task.planned.result.kind === 'edits' && prepared.reasons.length > 0;
  return hasFailed ? { ...prepared, failedVerification: true } : prepared;
}

/** Returns the questions to show. There are none beside a refusal, because no answer would lift it. */
function openQuestions({ reasons, questions }: CodemodResult & { readonly kind: 'blocked' }): readonly Question[] {
  if (reasons.length > 0) return [];
  return questions;
}

async function formatAndVerify(input: RewriteInput, task: RewriteTask): Promise<Prepared> {
  const { result, codemod } = task.planned;
  if (result.kind === 'blocked') {
    const { snippet } = result;
    const questions = openQuestions(result);
    const reasons = [...result.reasons, ...questions.map(({ text }) => ({ code: 'unanswered', message: text }))];
    return {
      changes: [],
      reasons,
      questions,
      answers: result.answers ?? {},
      protection: result.protection,
      ...(snippet === null ? {} : { snippet }),
      codemod,
      followUps: [],
      typesChecked: false,
    };
  }
  if (result.kind !== 'edits')
    return { changes: [], reasons: [result.reason], codemod, followUps: [], typesChecked: false };
  const plain = toChanges(input.workspace, result.edits, result.newFiles);
  const misread = encodingProblems(input.workspace, input.analysis.facts.keys(), plain);
  const isOfPhp = isPhp(task.subject.file);
  if (misread.length > 0) return { changes: [], reasons: misread, codemod, followUps: [], typesChecked: false };
  const formatted = isOfPhp
    ? plain.map((change) => breakLongPhpLines(change, { isPhp8: codemod !== PLAIN_TRANSACTION }))
    : await format(input.workspace, plain);
  const linted = input.defersVerification === true ? formatted : await lintChanges(input.workspace, formatted);
  const first = checkChanges(input, task, linted);
  // A fix of ESLint can break what compiled, and must not cost the rewrite.
  const isRetried = first.reasons.length > 0 && linted !== formatted;
  const { changes, reasons, typesChecked, unverified } = isRetried ? checkChanges(input, task, formatted) : first;
  if (isRetried)
    warnOfStyleTool(
      input.workspace,
      'ESLint',
      task.subject.file,
      `its fixes failed the verification. ${first.reasons[0]?.message ?? ''}`,
    );
  const styleNotes = takeStyleWarnings();
  if (reasons.length > 0) return { changes: [], reasons, codemod, followUps: [], typesChecked };
  return {
    changes,
    reasons: [],
    codemod,
    answers: result.answers ?? {},
    protection: result.protection,
    protections: result.protections,
    record: result.record,
    followUps: [...result.followUps.map(toNote), ...styleNotes],
    unverified,
    typesChecked,
  };
}

function checkChanges(
  { workspace, config, analysis: before, onProgress, defersVerification = false }: RewriteInput,
  task: RewriteTask,
  changes: readonly Change[],
): Pick<Prepared, 'changes' | 'reasons' | 'typesChecked' | 'unverified'> {
  const { promised, service, subject } = task;
  const record = task.planned.result.kind === 'edits' && !isPhp(subject.file) ? task.planned.result.record : undefined;
  const answers = { ...config.answers, ...('answers' in task.planned.result ? task.planned.result.answers : {}) };
  const checkResult = (analysis: Analysis, result: Workspace): readonly Reason[] => [
    ...checkIdempotence(task.replan(analysis, result)),
    ...(record === undefined
      ? []
      : checkFreshPatch(promised, { workspace: result, config: { ...config, answers }, analysis })),
    ...checkCallersProtection(record, { workspace, config, analysis: before }, { workspace: result, config, analysis }),
  ];
  if (defersVerification) {
    const { problems, typesChecked } = (isPhp(subject.file) ? checkPhpTexts : checkScriptTexts)(changes, promised);
    const isSettledIn = (analysis: Analysis, result: Workspace): boolean => checkResult(analysis, result).length === 0;
    const { protection, protections = {} } = task.planned.result.kind === 'edits' ? task.planned.result : {};
    const hasOnlyGaps = [protection, ...Object.values(protections)].every((each) => each === 'gap');
    const unverified = { subject, promised, changes, hasOnlyGaps, isSettledIn };
    return { changes, reasons: problems, typesChecked, unverified };
  }
  const input = { workspace, config, before, changes, serviceRoot: service.root, promised, onProgress };
  const { problems, analysis, typesChecked } = (isPhp(subject.file) ? verifyPhp : verifyTypescript)(input);
  if (problems.length > 0 || analysis === null) return { changes, reasons: problems, typesChecked };
  const reasons = checkResult(analysis, changed(workspace, changes));
  return { changes, reasons, typesChecked };
}

async function format(workspace: Workspace, changes: readonly Change[]): Promise<readonly Change[]> {
  // Only where no formatter has run: Prettier would keep an object expanded that it can fit in a line.
  const broken = await formatChanges(workspace, changes, (change) => breakLongLines(workspace, change));
  return formatNewChanges(workspace, broken);
}

/** Takes the plan of a second run, and returns a refusal if that would edit the result again, or fails with a bug. */
function checkIdempotence(planned: Planned | null): readonly Reason[] {
  if (planned?.result.kind === 'skip' && planned.result.reason.code === INTERNAL_ERROR) return [planned.result.reason];
  if (planned === null || planned.result.kind === 'skip' || planned.result.kind === 'blocked') return [];
  // The completion of a patch in PHP may only state its protection. An integration event takes two runs.
  const { result } = planned;
  if (result.kind === 'edits' && result.edits.every(isSwitchOn) && (result.newFiles ?? []).length === 0) return [];
  return [
    { code: 'not-idempotent', message: `A second run of '${planned.codemod ?? ''}' would change the result again.` },
  ];
}

function replanHandler(
  analysis: Analysis,
  findings: HandlerFindings,
  to: RewriteStage,
  context: CodemodContext,
): Planned | null {
  const [{ handler }] = findings;
  const same = analysis.result.findings.find(
    (finding) => finding.handler.file === handler.file && finding.handler.name === handler.name,
  );
  const all = same === undefined ? null : findingsOfHandler(analysis, same);
  if (all === null) return null;
  return planRewrite(all, to, context);
}

/**
 * What the next rewrite of a finding's handler would do. Planned, not verified: cheap enough for every finding of a
 * scan.
 */
export interface RewritePreview {
  readonly possible: boolean;
  readonly reasons: readonly Reason[];
  readonly questions?: readonly Question[];
  readonly snippet?: string;
  readonly protection?: Protection | undefined;
  readonly protections?: Protections | undefined;
  /** Set for a rewrite to dual-publish that is not refused. */
  readonly record?: PlannedMessages | undefined;
  readonly needsNoOutbox?: true;
  /** Unified diff; empty when it is not possible. */
  readonly patch: string;
}

export function previewRewrite(
  input: RewriteInput,
  finding: Finding,
  wishes: RewriteWishes = {},
  hasPatch = true,
): RewritePreview {
  const subject = isNotification(finding.publish)
    ? undefined
    : brokerFindingOf(input.analysis.result.findings, finding);
  const findings: HandlerFindings | null =
    subject === undefined ? [finding] : findingsOfHandler(input.analysis, subject);
  if (findings === null) return { possible: false, reasons: [], patch: '' };
  const to = (subject ?? finding).stage === 'legacy' ? 'dual-publish' : 'outbox-only';
  const plan = hasPatch ? planForUser : planRewrite;
  const { result, codemod } = plan(findings, to, contextFor(input, finding.handler.file, wishes));
  const planned = preview(input.workspace, result, finding.handler, hasPatch);
  const isOffered = to === 'dual-publish' && planned.reasons.length === 0 && 'record' in result;
  const shown = isOffered ? { ...planned, record: result.record } : planned;
  if (codemod === PLAIN_TRANSACTION) return { ...shown, needsNoOutbox: true };
  return 'protections' in result ? { ...shown, protections: result.protections } : shown;
}

/** What giving a subscriber its inbox would do. Planned, not verified. */
export function previewInbox(input: RewriteInput, subscriber: Subscriber): RewritePreview {
  const { result } = planInbox(subscriber, contextFor(input, subscriber.file, {}));
  return preview(input.workspace, result, subscriber);
}

function preview(
  workspace: Workspace,
  result: CodemodResult,
  subject: Finding['handler'] | Subscriber,
  hasPatch = true,
): RewritePreview {
  if (result.kind === 'blocked') {
    const { reasons, snippet, protection } = result;
    const questions = openQuestions(result);
    return { possible: false, reasons, questions, protection, ...(snippet === null ? {} : { snippet }), patch: '' };
  }
  if (result.kind !== 'edits') return { possible: false, reasons: [result.reason], patch: '' };
  try {
    const plain = toChanges(workspace, result.edits, result.newFiles);
    const changes = (hasPatch ? plain : []).map((each) => breakLongLines(workspace, each));
    return { possible: true, reasons: [], protection: result.protection, patch: toPatch(changes) };
  } catch (error) {
    return { possible: false, reasons: [toRefusal(error, subject)], patch: '' };
  }
}
