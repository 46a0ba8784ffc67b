/**
 * The default rewrite to dual-publish in PHP. Unless the process dies, the handler does what it did before. A default
 * scope, `$this->outbox->scope()->dualPublish([Placed::class], function () { … })`, holds the last write uncommitted
 * until the message is stored beside it. It stores the messages of the listed classes. A barrier between the last write
 * and the publish leaves a gap.
 */
import type { Edit } from '../../../core/edit.js';
import type { GivenNote } from '../../../core/note.js';
import type { CodemodResult } from '../../../core/outcome.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import {
  adviseAnswers,
  AFTER_FLUSH,
  harmlessId,
  isHarmless,
  PUBLISH_FIRST,
  toMoveResult,
} from '../../engine/questions/protection.js';
import { rewriteClientCalls } from '../writing/capture/client-edits.js';
import { findStoredCalls, rewritePortCall, type StoredCalls } from '../writing/capture/ports.js';
import { withRecord } from '../writing/capture/record.js';
import {
  describeDeployment,
  insertCommits,
  SENT_AFTER_CALLERS_TRANSACTION,
  blocked,
  checkMessages,
  isBlocked,
  readFunction,
  toResult,
  withoutPortSteps,
  type ScopeMethod,
} from '../writing/capture/scope.js';
import { Injector } from '../writing/edits/injection.js';
import { checkCallbacks } from '../rules/callbacks.js';
import { checkFlushingCallers, findOuterTransactions, hasCallerWithTransaction } from '../rules/callers.js';
import { checkConnection } from '../rules/connection.js';
import { checkDeferredHandlers, hasStamp } from '../rules/deferred-handlers.js';
import { checkFlushAfterScope } from '../rules/late-flushes.js';
import { checkLockedValue } from '../rules/locked-values.js';
import { checkDeduplication, checkSecondLevelCache } from '../rules/outlived-rollbacks.js';
import {
  hasDeferredDispatch,
  isToOwnDatabase,
  needsOnlyTransaction,
  INSERT_MAY_FAIL_ALONE,
  QUEUED_EARLIER,
  OWN_DATABASE_NEEDS_NO_RELAY,
} from '../rules/own-database.js';
import { describeSubject, idOf, type Plan, type ScopePlan } from '../rules/plan-state.js';
import { requireMethod } from '../rules/implementations.js';
import { checkEarlyMiddleware, checkLaterChange, checkResult } from '../rules/sends.js';
import { checkGeneratedCode } from '../rules/service.js';
import { checkMovedSend } from '../rules/workers.js';
import { checkMovable, planCaptures, wrapRegion } from '../reading/source/closure.js';
import { Imports } from '../reading/source/imports.js';
import { contains, describe, type Located } from '../reading/source/nodes.js';
import { classAround } from '../reading/source/project.js';
import { referenceTakers } from '../reading/source/references.js';
import type { Region } from '../reading/source/region.js';
import { reachesBus } from '../reading/trace/external-calls.js';
import { messageClass } from '../reading/trace/message-class.js';
import { anchorOf } from '../reading/trace/regions.js';
import { levelsOf, publishesAmong, type TraceStep } from '../reading/trace/steps.js';
import { findBarriers } from '../rules/barriers.js';
import { isIn, planCommits, type Commits } from './commits.js';
import { chooseOutcome } from '../rules/failed-sends.js';
import { checkAbortedTransaction, checkFailureNotice, explainLoss } from '../rules/failure-notices.js';
import { askAboutGap, describeLimit, describeUnstored, listDeclarable, refuseUseless } from './gaps.js';
import { checkHookProtection, describeHook, findHook, prepareHook, withHeldFlush } from './hooks.js';
import {
  findProtections,
  findWeakest,
  listLastWrites,
  listUnstoredClasses,
  type MessageProtection,
} from './protection.js';
import { planPublishFirst } from './publish-first.js';
import {
  findDefaultRegions,
  findPairings,
  listClasses,
  mayOverlap,
  sendsInPlace,
  UNKNOWN_CLASS,
  withClearPositions,
  type Pairing,
} from './pairings.js';
import { listByFinding, recordMessages, recordOptions } from './record.js';
import { renderScopeCall, type ScopeOptions } from './scope-call.js';
import { listDelayed, planWaiting } from './waiting.js';
import { toHandlerPlan, hasUntracedWrites } from '../rules/handler-plan.js';

/**
 * Puts scopes of one write around the last writes and the publishes of a handler. It traces the handler, chooses the regions
 * and their commits, works out the protection, and then checks and renders each scope. With `isAnswered`, the
 * answer `harmless` has been applied, and what remains of a gap is only stated.
 */
export function planOneWriteScope(
  plan: Plan,
  findings: HandlerFindings,
  method: ScopeMethod = 'dualPublish',
  isAnswered = false,
): CodemodResult {
  const { code, verdict } = plan;
  const handler = readFunction(plan, findings[0].handler.span);
  if (handler === null) return refuseAsScattered(plan);
  const whole = toHandlerPlan(plan, handler, findings);
  if (whole === null) return refuseAsScattered(plan);
  const calls = findStoredCalls(whole);
  // The plan of the whole handler, in which each stored call of a publisher counts as one publish.
  const traced = { ...whole, steps: withoutPortSteps(whole.steps, calls) };
  const hook = findHook(traced, handler);
  const survey = hook?.side === 'last' ? withHeldFlush(traced, hook) : traced;

  // Choose the statements that each scope wraps.
  const found = findPairings(survey, handler).map((each): Pairing =>
    hook?.side === 'next' ? { ...each, position: 'ahead' } : each,
  );
  const publishes = found.map(({ publish }) => publish);
  const barriers = findBarriers(survey, publishes);
  const findRegions = (pairings: readonly Pairing[]): readonly Region[] | null =>
    hook?.side === 'last' ? [survey.region] : findDefaultRegions(survey, handler, { pairings, barriers });
  const widest = findRegions(found);
  const inPlace = widest && withClearPositions(survey, { pairings: found, barriers }, widest);
  const usual = inPlace && findRegions(inPlace);
  if (inPlace === null || usual === null) return refuseAsScattered(plan);
  // With the answer `after-flush`, the messages before a write wait for it.
  const gapId = idOf(plan, 'gap');
  const answer = verdict.answerTo(gapId);
  const waiting = hook === undefined ? planWaiting(survey, { pairings: inPlace, barriers }, findRegions) : null;
  const waits = waiting !== null && answer === AFTER_FLUSH;
  const { regions, pairings } = waits ? waiting : { regions: usual, pairings: inPlace };
  if (waits) verdict.answered[gapId] = AFTER_FLUSH;
  if (hook === undefined) checkFlushingCallers(plan, handler);
  if (hook === undefined && !survey.isAlwaysInTransaction) checkFlushAfterScope(plan, handler);

  const injector = new Injector(plan, handler);
  const imports = new Imports(handler.file, handler.node.start);
  // Decide where each scope commits, and what a crash can then lose.
  const planned = regions.map((region) => {
    const captures = planCaptures(region, { takesReference: referenceTakers(code.project), mayReturn: true }, verdict);
    return { region, captures, commits: planCommits(survey, region, { pairings, barriers, captures }) };
  });
  const commits = planned.map((each) => each.commits);
  const protections = withUntracedWrites(survey, handler, findProtections(survey, commits, barriers));
  const { protection, places } = findWeakest(protections);
  if (hook !== undefined) checkHookProtection(hook, { protection, places });
  const asksAboutGap = protection === 'gap' && method === 'dualPublish';
  const declarable = asksAboutGap ? listDeclarable(survey, places) : [];
  // Calls that are declared harmless are no barriers, so plan again.
  if (isHarmless(answer) && !isAnswered && declarable.flat().length > 0) {
    for (const call of declarable.flat()) verdict.answered[harmlessId(call)] = answer;
    return planOneWriteScope(plan, findings, method, true);
  }
  const move = asksAboutGap && !isAnswered && !waits ? planPublishFirst(survey, protections) : null;
  if (answer === PUBLISH_FIRST && move !== null && typeof move !== 'string') return toMoveResult(gapId, move);

  // Check each scope, and write its edits.
  const scopes = planned.map(({ region, captures, commits: own }) => {
    const scope = checkOneWriteScope(survey, handler, own, { ...calls, method, steps: whole.steps, barriers, waits });
    const points = own.statements.map((statement) => ({ statement, side: 'before' as const }));
    const inScope = protections.filter(({ pairing }) => own.pairings.includes(pairing));
    const stated = inScope.length === 0 ? protection : findWeakest(inScope).protection;
    const edits = [
      ...wrapRegion(region, captures, [
        renderScopeCall({ ...scope, protection: stated, flush: hook?.side, method }, injector.use('Outbox'), imports),
      ]),
      ...insertCommits(region, points, injector),
      ...scope.portCalls.flatMap((call) => rewritePortCall(call, injector.use('Outbox'), imports)),
    ];
    return { ...scope, commits: own, edits };
  });
  const home = { name: classAround(handler)?.name, injector, imports };
  const edits: readonly Edit[] = [
    ...injector.edits(imports),
    ...(hook === undefined ? [] : prepareHook(survey, handler, hook, imports)),
    ...scopes.flatMap((scope) => scope.edits),
    ...rewriteClientCalls(plan, calls.clientCalls, home),
  ];

  // Ask about a gap, and check that the generated code supports these scopes.
  const remedies = { declarable, delayed: waiting === null ? [] : listDelayed(inPlace, waiting).map(describe) };
  const question = move === null ? null : askAboutGap(survey, scopes, protections, { ...remedies, move });
  if (asksAboutGap) refuseUseless(survey, scopes, protections);
  if (question !== null) adviseAnswers(verdict, question);
  if (verdict.reasons.length === 0) checkGeneratedCode(plan, 'outbox');
  const unstored = [...new Set(scopes.flatMap(({ beforeFlush }) => beforeFlush))];
  if (verdict.reasons.length === 0) requireMethod(plan, 'scope');
  let result: CodemodResult;
  if (isBlocked(plan)) result = blocked(plan);
  else
    result = toResult(plan, [...imports.edits(), ...edits], scopes, [
      ...(asksAboutGap ? describeLimit(scopes, protections) : []),
      ...describeUnstored(unstored),
      ...new Set(scopes.flatMap(({ outcome }) => outcome?.note ?? [])),
      ...(hook === undefined ? [] : describeHook(survey, hook)),
      ...describeChange(survey, hook?.side === 'next' ? [] : pairings),
    ]);
  const messages = recordMessages(survey, protections, unstored, hook?.flush);
  const record = { form: 'default-scope', options: recordOptions(scopes), protection, messages } as const;
  return withRecord(plan, result, record, listByFinding(findings, protections));
}

function refuseAsScattered(plan: Plan): CodemodResult {
  if (plan.verdict.reasons.length === 0)
    plan.verdict.refuse(
      'publish-not-found',
      `The write and the publish of ${describeSubject(plan)} are not statements of one function body. Put them into one.`,
    );
  return blocked(plan);
}

/** Lowers `all-writes` to `last-write` if some writes were not traced. */
function withUntracedWrites(
  plan: ScopePlan,
  handler: Located,
  messages: readonly MessageProtection[],
): readonly MessageProtection[] {
  if (!hasUntracedWrites(plan, handler) || plan.isAlwaysInTransaction) return messages;
  return messages.map((each) =>
    each.protection === 'all-writes'
      ? { ...each, protection: 'last-write', places: listLastWrites(each.pairing.earlier, each.pairing.publish) }
      : each,
  );
}

type OneWriteScope = ScopeOptions & StoredCalls;

interface HandlerCalls extends StoredCalls {
  readonly method: ScopeMethod;
  /** The handler's steps, with those inside the stored calls. */
  readonly steps: readonly TraceStep[];
  readonly barriers: readonly TraceStep[];
  /** Whether the answer `after-flush` applies. */
  readonly waits: boolean;
}

/** Applies the rules that still hold where nothing is rolled back or moved, and returns the scope's options. */
function checkOneWriteScope(survey: ScopePlan, handler: Located, commits: Commits, calls: HandlerCalls): OneWriteScope {
  const { code, verdict } = survey;
  const { region, pairings } = commits;
  const findings = survey.findings.filter(
    (each) =>
      pairings.some((pairing) => pairing.findings.includes(each)) ||
      contains(region, anchorOf(code, handler, each.publish) ?? handler.node),
  );
  const plan = { ...survey, region, findings, steps: survey.steps.filter((step) => isIn(region, step)) };
  const own = {
    portCalls: calls.portCalls.filter((call) => isIn(region, call)),
    clientCalls: calls.clientCalls.filter((call) => isIn(region, call)),
  };
  const ahead = pairings.filter(({ position }) => position === 'ahead');
  // A callee's own message can wait only if this scope lists it. The gates of outbox-only have not checked it.
  const ofCallees = (calls.waits && calls.method === 'dualPublish' ? ahead : [])
    .filter(({ publish }) => reachesBus(code, publish))
    .flatMap((pairing) => listClasses(survey, pairing))
    .filter((name) => name !== UNKNOWN_CLASS);
  const messages = checkMessages(plan, own, ofCallees);
  checkDeferredHandlers(plan);
  checkMovable(region, verdict);
  checkConnection(plan);
  if (calls.method === 'dualPublish' && commits.obstacle === undefined) checkSecondLevelCache(survey);
  const hasOuter =
    plan.isAlwaysInTransaction ||
    hasCallerWithTransaction(code, handler) ||
    findOuterTransactions({ ...plan, steps: survey.steps }).length > 0;
  // The runtime takes each message of a listed class, also one that the scan pairs with no write.
  const mayBeListed = (step: TraceStep): boolean => {
    const type = messageClass(code, step, 0);
    if (type === null) return true;
    const possible = [type, ...code.project.descendants(type).map(({ name }) => name)];
    return possible.flatMap(code.project.lineage).some((name) => messages.includes(name));
  };
  const taken = publishesAmong(plan.steps).filter(
    (step) => pairings.some(({ publish }) => publish === step) || mayBeListed(step),
  );
  for (const step of taken) {
    checkFailureNotice(survey, step, hasOuter);
    checkLockedValue(survey, step);
    checkAbortedTransaction(survey, step, hasOuter);
    checkCallbacks({ ...plan, steps: survey.steps }, step);
  }
  for (const pairing of pairings) {
    checkLaterChange(plan, pairing.publish);
    if (!followsFlush(survey, pairing.publish)) checkEarlyMiddleware(plan, pairing.publish);
    const precedesCommit = pairing.position === 'ahead' || pairing.position === 'inside';
    if (precedesCommit) checkResult(plan, pairing.publish);
    const isMoved = (precedesCommit || hasOuter) && !hasStamp(pairing.publish);
    if (!isMoved || isToOwnDatabase(plan, pairing.publish)) continue;
    checkMovedSend(plan, pairing.publish);
    if (calls.method === 'dualPublish') checkDeduplication(plan, pairing.publish);
  }
  const senders = taken.filter((step) =>
    pairings.every((pairing) => pairing.publish !== step || sendsInPlace(plan, pairing)),
  );
  // The step of a stored call stands for its whole publisher, whose own `catch` counts too.
  const ways = senders
    .flatMap((step) => [step, ...calls.steps.filter(({ index }) => index === step.index)])
    .map(levelsOf);
  const afterFlush = ahead
    .flatMap((pairing) => listClasses(survey, pairing))
    .flatMap((name) => (name === UNKNOWN_CLASS ? messages : name));
  const unstored = listUnstoredClasses(survey, commits, calls.barriers);
  const isInOwn = pairings.some(({ publish }) => publish.transactions.some((opening) => !isIn(region, opening)));
  const isInOther = isInOwn || (hasOuter && hasTransactionBesideBus({ ...plan, steps: survey.steps }, handler));
  // The rollback of a transaction that the analysis has missed would drop a message that reports a failure.
  const mayReportFailure = !hasOuter && taken.some((step) => explainLoss(survey.steps, step, true) !== null);
  return {
    ...own,
    messages,
    isAllAhead:
      pairings.every(({ position }) => position === 'ahead') && publishesAmong(plan.steps).length === pairings.length,
    followsBus: messages.length === 0 || (!isInOther && !mayReportFailure),
    isTogether: commits.isTogether,
    afterFlush: [...new Set(afterFlush)],
    beforeFlush: messages.filter((name) => mayOverlap(survey, [name], unstored)),
    isInTransaction: hasOuter || isInOwn,
    outcome: calls.method === 'dualPublish' && messages.length > 0 ? chooseOutcome(code, ways) : undefined,
    holds: commits.obstacle === undefined,
  };
}

/** Whether a flush precedes a publish, with no change in between or after it. */
function followsFlush({ steps }: ScopePlan, publish: TraceStep): boolean {
  const last = steps.findLast(({ kind }) => kind === 'flush' || kind === 'change');
  return last === undefined || (last.kind === 'flush' && last.index < publish.index);
}

/** Whether a caller or a flush, and not only a bus's middleware, may have a transaction open. */
function hasTransactionBesideBus(plan: ScopePlan, handler: Located): boolean {
  return (
    plan.findings.some(({ writes }) => writes.some(({ receiver }) => receiver === null)) ||
    findOuterTransactions(plan).some(({ style }) => style !== 'ambient') ||
    hasCallerWithTransaction(plan.code, handler, false)
  );
}

const FOLLOWS_COMMIT = 'A message that preceded the commit now follows it, and is dropped if the write fails.';

/** Returns the notes that tell the user what behaves differently after the rewrite. */
function describeChange(plan: ScopePlan, pairings: readonly Pairing[]): readonly GivenNote[] {
  const { findings } = plan;
  const hasPhantom = pairings.some(({ position }) => position === 'ahead' || position === 'inside');
  const mayFailAlone = pairings.some(
    ({ publish, position }) => position === 'behind' && isToOwnDatabase(plan, publish),
  );
  const limits = mayFailAlone ? [INSERT_MAY_FAIL_ALONE] : [];
  if (findings.every(needsOnlyTransaction))
    return [
      ...limits,
      ...(pairings.some(({ position }) => position === 'ahead') ? [FOLLOWS_COMMIT] : []),
      OWN_DATABASE_NEEDS_NO_RELAY,
      ...(hasDeferredDispatch(plan) && !plan.isAlwaysInTransaction ? [QUEUED_EARLIER] : []),
    ];
  const outer = findOuterTransactions(plan);
  // A write without a receiver is a hook, such as a listener's flush. Only the commit of a middleware (`ambient`) is
  // followed at once by the end of a dispatch, which sends the messages. After any other they wait.
  const isHook = findings.some(({ writes }) => writes.some(({ receiver }) => receiver === null));
  const notes: GivenNote[] = [...limits];
  if (hasPhantom || outer.length > 0) notes.push(FOLLOWS_COMMIT);
  if (outer.some(({ style }) => isHook || style !== 'ambient')) notes.push(SENT_AFTER_CALLERS_TRANSACTION);
  if (findings.some(needsOnlyTransaction)) notes.push(OWN_DATABASE_NEEDS_NO_RELAY);
  return [...notes, ...describeDeployment(plan.code)];
}
