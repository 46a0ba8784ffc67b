/**
 * The task of a Symfony handler: the explicit form, written by hand. Where that does not fit, as for a publisher other
 * than Messenger, the steps reshape the code until a scope protects it.
 */
import type { Edit } from '../../core/edit.js';
import { isStorable } from '../../core/finding.js';
import type { CodemodResult, Protection, Reason } from '../../core/outcome.js';
import { Refusal } from '../../editing/refusal.js';
import { findCodeObstacle } from '../../outbox-code/symfony/kernel-needs.js';
import type { CodemodContext, HandlerFindings } from '../engine/codemod.js';
import type { Quote, TaskOutline, TaskPlanner } from '../engine/hand-task.js';
import { findRefusal, guarded, refuse } from '../engine/refusal.js';
import { Verdict } from '../engine/verdict.js';
import { hasPatchByHand, planCompletion } from './explicit/by-hand/completion.js';
import { listRules } from './explicit/by-hand/rules.js';
import { readSites, type TaskSubject } from './explicit/by-hand/sites.js';
import { listScopeSteps, listSteps } from './explicit/by-hand/steps.js';
import { checkRules, planExplicit } from './explicit/dual-publish.js';
import { guardInsertId } from './explicit/mysql.js';
import { guardBus, guardEarlyListeners } from './explicit/surroundings.js';
import { guardFinding, guardNotification, planFor } from './planner.js';
import { cite, describe } from './reading/source/nodes.js';
import { findFlushObserver } from './reading/trace/observing-bundles.js';
import { findStores } from './reading/trace/store-calls.js';
import { needsOnlyTransaction } from './rules/own-database.js';
import { describeSubject } from './rules/plan-state.js';
import { requireMethod } from './rules/implementations.js';
import { checkGeneratedCode } from './rules/service.js';
import { findCallsInMiddleware } from './rules/barriers.js';
import { toHandlerPlan } from './rules/handler-plan.js';
import { checkMessages, readFunction } from './writing/capture/scope.js';

export const phpTask: TaskPlanner = { outline, draft, judge };

function outline(findings: HandlerFindings, context: CodemodContext, quote: Quote): TaskOutline {
  try {
    const subject = readSubject(findings, context, quote);
    const between = [
      ...new Map(subject.sites.flatMap(({ work }) => work).map((step) => [step.node, cite(step)])).values(),
    ];
    const blockers = findBlockers(subject);
    const parts = { between: between.slice(0, MOST_CALLS), blockers };
    if (blockers.length > 0) return { ...parts, steps: [], rules: [] };
    const faults = listPatchFaults(findings, context);
    if (faults.length > 0) return { ...parts, steps: toSteps(faults, quote), rules: listRules(subject) };
    const first = toSteps(listPreconditions(subject), quote);
    if (findRefusal(() => guardExplicit(subject)) !== null)
      return { ...parts, steps: [...first, ...listScopeSteps(subject), LAST_SCOPE_STEP], rules: [SCOPE_RULE] };
    const endsFinding = findings.every(needsOnlyTransaction);
    return { ...parts, steps: [...first, ...listSteps(subject)], rules: listRules(subject), endsFinding };
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    return { between: [], steps: [], rules: [], blockers: [error.reason] };
  }
}

const MOST_CALLS = 8;
const LAST_SCOPE_STEP = 'Run the rewrite again, and do what it still refuses. It then writes a scope, so add no store.';
const SCOPE_RULE =
  'A scope holds the last write until the message is stored. No call to another system, no lock and no other message may come between the two.';

function readSubject(findings: HandlerFindings, context: CodemodContext, quote: Quote): TaskSubject {
  findings.forEach(guardNotification);
  findings.forEach(guardFinding);
  const state = planFor(findings[0].handler, context);
  const handler = readFunction(state, findings[0].handler.span);
  const plan = handler && toHandlerPlan(state, handler, findings);
  throwFirst(state.verdict.reasons);
  if (handler === null || plan === null)
    refuse(
      'publish-not-found',
      `The write and the publish of ${describeSubject(state)} are not statements of one function body. Put them into one.`,
    );
  return { plan, handler, sites: readSites(plan, handler), quote };
}

function throwFirst([reason]: readonly Reason[]): void {
  if (reason !== undefined) throw new Refusal(reason.code, reason.message);
}

/** Returns what has to change in the service before any patch of this handler can work. */
function findBlockers({ plan, sites }: TaskSubject): readonly Reason[] {
  const { code } = plan;
  const verdict = new Verdict({});
  checkGeneratedCode({ ...plan, verdict }, 'outbox');
  requireMethod({ ...plan, verdict }, 'storeForRelay');
  // A set-up that one command makes is the first step of the task.
  const canSetUp = findCodeObstacle(code.context.workspace, code.context.service) === null;
  const ofService = verdict.reasons.filter(({ command }) => !canSetUp || command === undefined);
  if (ofService.length > 0) return ofService.slice(0, 1);
  const [call] = findCallsInMiddleware(plan);
  if (call !== undefined)
    verdict.refuse(
      'publisher-does-more',
      `${describe(call)}, in a middleware, runs before each message is stored, and so would run before the commit. Move it out of the middleware, or make it only for a message that has a 'ReceivedStamp'.`,
    );
  const observer = findFlushObserver(code);
  if (observer !== null && sites.some(({ write }) => write?.kind === 'flush' && write.transactions.length === 0))
    verdict.refuse(
      'hook',
      `A listener of ${observer} tells other systems of each flush, so no transaction can stay open after one. Turn that listener off, and tell them from a message handler.`,
    );
  return verdict.reasons.filter(({ code: id }) => id !== 'no-outbox');
}

/** Returns the changes that the rules of both forms ask for. */
function listPreconditions({ plan, handler, sites }: TaskSubject): readonly Reason[] {
  const own = { ...plan, verdict: new Verdict({}) };
  checkRules(
    own,
    handler,
    sites.flatMap(({ dispatches }) => dispatches),
  );
  checkMessages(own, { portCalls: [], clientCalls: [] });
  return own.verdict.reasons;
}

/** A refusal has its code in single quotes. */
function toSteps(reasons: readonly Reason[], quote: Quote): readonly string[] {
  const cited = /(?<=^|\s)'(.+?)'(?= \(\S+:\d+\)|[.,:]?(?:$| [A-Za-z]))/g;
  return reasons.map(({ message }) => message.replace(cited, (_, source: string) => quote(source)));
}

/** Returns what stands between a patch by hand and its protection, which a scan states all the same. */
export function listPatchFaults(findings: HandlerFindings, context: CodemodContext): readonly Reason[] {
  if (!hasPatchByHand(findings, context)) return [];
  const result = guarded(() => planCompletion(planFor(findings[0].handler, context), findings));
  if ('reason' in result) return [result.reason];
  if (result.kind === 'blocked' && result.reasons.length > 0) return result.reasons;
  const isComplete = result.kind === 'edits' && (result.newFiles ?? []).length === 0;
  return isComplete ? [] : [{ code: 'unanswered', message: 'Its patch has yet to be completed.' }];
}

/** Refuses a handler whose messages no `store` can take, however its code is reshaped. */
function guardExplicit({ plan, sites }: TaskSubject): void {
  const { code, findings } = plan;
  const other = findings.find(({ publish }) => publish.bus !== 'messenger');
  if (other !== undefined)
    refuse(
      'bridge',
      `The publish at ${other.publish.file}:${other.publish.line} is no dispatch on Messenger's bus, so only a scope can store it.`,
    );
  if (findings.some(({ writes }) => writes.some(({ receiver }) => receiver === null)))
    refuse(
      'hook',
      `${describeSubject(plan)} publishes for a flush that is not its own, so only a scope can store its message.`,
    );
  for (const { publish } of findings) guardBus(code, publish.route.client ?? code.settings.messenger.defaultBus);
  for (const dispatch of sites.flatMap(({ dispatches }) => dispatches)) guardInsertId(plan, dispatch);
  if (sites.some(({ write }) => write?.kind === 'flush' && write.transactions.length === 0))
    guardEarlyListeners(code, false);
}

function draft(findings: HandlerFindings, context: CodemodContext): readonly Edit[] {
  const subject = readSubject(findings, context, (source) => source);
  const { plan, handler } = subject;
  if (findStores(handler).length > 0) refuse('already-there', `${describeSubject(plan)} has a 'store' already.`);
  guardExplicit(subject);
  return planPatch(findings, context).edits;
}

/** Plans the explicit form with its work left in place. Each question gets its first choice, since completion asks again. */
function planPatch(findings: HandlerFindings, context: CodemodContext): CodemodResult & { readonly kind: 'edits' } {
  const result = planExplicit(planFor(findings[0].handler, { ...context, form: 'explicit' }), findings, true);
  if (result.kind === 'edits') return result;
  throwFirst(result.kind === 'blocked' ? result.reasons : [result.reason]);
  const open = result.kind === 'blocked' ? result.questions.filter(({ id }) => context.answers[id] === undefined) : [];
  if (open.length === 0) refuse('unanswered', 'A stored answer is none of the choices of its question.');
  const assumed = Object.fromEntries(open.map(({ id, choices }) => [id, choices[0]?.value ?? '']));
  return planPatch(findings, { ...context, answers: { ...context.answers, ...assumed } });
}

function judge(findings: HandlerFindings, context: CodemodContext, patched: CodemodContext): Protection {
  const [{ handler }] = findings;
  const isListed = patched.analysis.result.findings.some(
    (each) => isStorable(each) && each.handler.file === handler.file && each.handler.name === handler.name,
  );
  if (isListed) refuse('scan-differs', 'A scan would still list the handler.');
  return planPatch(findings, context).protection ?? 'last-write';
}
