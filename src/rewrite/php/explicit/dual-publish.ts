/**
 * Rewrites a Symfony handler to dual-publish in the explicit form. Each message is stored in the transaction of its write,
 * and the same instance is dispatched after the commit:
 *   $placed = $outbox->transactional(function () { $em->flush(); $this->outbox->store($placed = new Placed(), alsoSends: true); … });
 *   $bus->dispatch($placed);
 */
import { transactionsOf } from '../../../core/finding.js';
import { note } from '../../../core/note.js';
import type { CodemodResult, Protection } from '../../../core/outcome.js';
import { weakestOf } from '../../../core/protection.js';
import { recordMessage } from '../../../core/rewrite-record.js';
import { sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import type { HandlerFindings } from '../../engine/codemod.js';
import { refuse } from '../../engine/refusal.js';
import { findRowWrites, isUnresolved } from '../rules/barriers.js';
import { describeOutage } from '../rules/failed-sends.js';
import { hasUntracedWrites, toHandlerPlan } from '../rules/handler-plan.js';
import { checkAbortedTransaction, checkFailureNotice } from '../rules/failure-notices.js';
import { Imports } from '../reading/source/imports.js';
import { cite, contains, describe, nameOf, type Located } from '../reading/source/nodes.js';
import { classAround } from '../reading/source/project.js';
import { anchorOf, findOutboxCalls, isInInbox } from '../reading/trace/regions.js';
import { feedsPublish, isSameUnit, isWrite, mayPrecede, rootOf, type TraceStep } from '../reading/trace/steps.js';
import { checkFlushingCallers, findOuterTransactions, hasCallerWithTransaction } from '../rules/callers.js';
import { checkCallbacks } from '../rules/callbacks.js';
import { checkConnection } from '../rules/connection.js';
import { checkDeferredHandlers, hasStamp } from '../rules/deferred-handlers.js';
import { checkFlushAfterScope } from '../rules/late-flushes.js';
import { checkLockedValue } from '../rules/locked-values.js';
import { checkSecondLevelCache } from '../rules/outlived-rollbacks.js';
import { needsOnlyTransaction, OWN_DATABASE_NEEDS_NO_RELAY } from '../rules/own-database.js';
import { describeSubject, type Plan, type ScopePlan } from '../rules/plan-state.js';
import { requireMethod } from '../rules/implementations.js';
import { checkLaterChange } from '../rules/sends.js';
import { checkGeneratedCode } from '../rules/service.js';
import { findSender, withRecord } from '../writing/capture/record.js';
import {
  blocked,
  checkMessages,
  describeDeployment,
  isBlocked,
  readFunction,
  SENT_AFTER_CALLERS_TRANSACTION,
  toResult,
} from '../writing/capture/scope.js';
import { Injector } from '../writing/edits/injection.js';
import { findConstructions } from '../writing/project-tests/constructions.js';
import { readDispatch, type Dispatch } from './dispatches.js';
import { enclose } from './enclose.js';
import { guardInsertId } from './mysql.js';
import { findRuns, stepsIn, type Run } from './runs.js';
import { splitRun, storeInPlace, type Writer } from './stores.js';

const FOLLOWS_COMMIT = 'The message now leaves after the commit, and not at all after a rollback.';
const BUILT_INSIDE = note('limit', 'An error in building the message now rolls the write back.');
const NO_CALLS = { portCalls: [], clientCalls: [] };

/** Throws a refusal where only a scope keeps the behaviour. `keepsWork` is for a patch by hand: see `findRuns`. */
export function planExplicit(state: Plan, findings: HandlerFindings, keepsWork = false): CodemodResult {
  const { code, verdict } = state;
  const handler = readFunction(state, findings[0].handler.span);
  if (handler === null) return blocked(state);
  const plan = toHandlerPlan(state, handler, findings);
  if (plan === null)
    refuse(
      'publish-not-found',
      `The write and the publish of ${describeSubject(state)} are not statements of one method.`,
    );
  const dispatches = [...Map.groupBy(findings, ({ publish }) => anchorOf(code, handler, publish) ?? handler.node)]
    .map(([call, own]) => readDispatch(plan, call, own))
    .toSorted((a, b) => a.call.start - b.call.start);
  guardTransactions(plan, handler, dispatches);
  for (const each of dispatches) guardInsertId(plan, each);
  // If `doctrine_transaction` or each caller holds the whole handler, a store only has to stand beside its dispatch.
  const isHeld = plan.isAlwaysInTransaction;
  const sites = findings.flatMap(({ writes }) => writes.flatMap(transactionsOf));
  const isUnderBus = isHeld && sites.every((site) => site?.style === 'ambient');
  const hasOuter = mayHaveOuterTransaction(plan, handler);
  const runs = isHeld ? [] : findRuns(plan, dispatches, keepsWork);
  for (const run of runs) guardFlushed(plan, run.write, run.dispatches);

  const owner = classAround(handler);
  const isMocked =
    owner !== null && findConstructions(code.project, owner, nameOf(handler.file, handler.node)).length > 0;
  const injector = new Injector(plan, handler);
  const writer = toWriter(plan, handler, injector.use('Outbox'));
  requireMethod(plan, 'storeForRelay');
  const edits = isHeld
    ? dispatches.flatMap((each) => storeInPlace(writer, each))
    : runs.flatMap((run) => enclose(plan, writer, run, splitRun(writer, run), isMocked));

  // A message for `doctrine://` needs no route: `store` queues it in the transaction.
  const stored = findings.filter((each) => !needsOnlyTransaction(each));
  const messages = checkMessages({ ...plan, findings: stored }, NO_CALLS);
  checkRules(plan, handler, dispatches);
  const injection = injector.edits(writer.imports);
  if (verdict.reasons.length === 0) checkGeneratedCode(plan, 'outbox');
  const notes = [
    ...(stored.length === 0 ? [] : [describeOutage(code)]),
    ...(isHeld && stored.length > 0 && !dispatches.every(isPostponed) ? [FOLLOWS_COMMIT] : []),
    ...(hasOuter && !isUnderBus && stored.length > 0 ? [SENT_AFTER_CALLERS_TRANSACTION] : []),
    ...(isHeld ? [] : [BUILT_INSIDE]),
    ...(stored.length < findings.length ? [OWN_DATABASE_NEEDS_NO_RELAY] : []),
    ...(stored.length > 0 ? describeDeployment(code) : []),
  ];
  const result = isBlocked(plan)
    ? blocked(plan)
    : toResult(plan, [...writer.imports.edits(), ...injection, ...edits], [{ ...NO_CALLS, messages }], notes);
  return record(plan, handler, result, dispatches, runs);
}

function toWriter(plan: ScopePlan, { file, node }: Located, outbox: string): Writer {
  const { code } = plan;
  return {
    code,
    file,
    outbox,
    imports: new Imports(file, node.start),
    names: new Set(
      sourceOf(file, node)
        .match(/[$'"]\w+/g)
        ?.map((each) => `$${each.slice(1)}`),
    ),
  };
}

function isPostponed({ publish, isPostponedByWrapper }: Dispatch): boolean {
  return isPostponedByWrapper || hasStamp(publish);
}

/** Refuses a dispatch inside a transaction that the handler opens, or that is a flush's own. */
function guardTransactions(plan: ScopePlan, handler: Located, dispatches: readonly Dispatch[]): void {
  const { region, findings, isAlwaysInTransaction } = plan;
  const [scope] = findOutboxCalls(handler, /^(?:dualPublish|storeOnly)$/);
  if (scope !== undefined) refuse('transaction-shape', `${describeSubject(plan)} has a scope already.`);
  // A write without a receiver is the flush that runs a listener, or a bundle's.
  if (findings.some(({ writes }) => writes.some(({ receiver }) => receiver === null)))
    refuse('hook', `${describeSubject(plan)} publishes for a flush that is not its own.`);
  const inside = dispatches.find(
    ({ publish, statement }) => publish.transactions.length > 0 || isInInbox({ ...region, statements: [statement] }),
  );
  if (inside !== undefined)
    refuse('transaction-shape', `${describe(inside.publish)} stands inside a transaction. Move it behind the commit.`);
  const early = dispatches.find((each) => isPostponed(each) && each.findings.some(needsOnlyTransaction));
  if (early !== undefined && !isAlwaysInTransaction)
    refuse(
      'publish-options',
      `A worker could take the message of ${describe(early.publish)} before the handler has ended.`,
    );
}

/** Refuses a message that may tell of a change which only a flush after `write` saves. */
export function guardFlushed(plan: ScopePlan, write: PhpNode, dispatches: readonly Pick<Dispatch, 'publish'>[]): void {
  const earlier = plan.steps.filter((step) => rootOf(step).node.end <= write.end);
  const isSent = (step: TraceStep): boolean => dispatches.some(({ publish }) => feedsPublish(step, publish));
  const last = earlier.findLast((step) => step.kind === 'flush' || (step.kind === 'change' && !isSent(step)));
  const isUnflushed = last?.kind === 'change' && !stepsIn(plan, write).some(({ kind }) => kind === 'flush');
  if (isUnflushed) refuse('transaction-shape', `${describe(last)} is not flushed before the dispatch.`);
}

function mayHaveOuterTransaction(plan: ScopePlan, handler: Located): boolean {
  return (
    plan.isAlwaysInTransaction || hasCallerWithTransaction(plan.code, handler) || findOuterTransactions(plan).length > 0
  );
}

/** Applies the rules that hold for the explicit form, whoever writes it. */
export function checkRules(plan: ScopePlan, handler: Located, dispatches: readonly Pick<Dispatch, 'publish'>[]): void {
  const hasOuter = mayHaveOuterTransaction(plan, handler);
  checkFlushingCallers(plan, handler);
  if (!plan.isAlwaysInTransaction) checkFlushAfterScope(plan, handler);
  checkDeferredHandlers(plan);
  checkConnection(plan);
  checkSecondLevelCache(plan);
  for (const { publish } of dispatches) {
    checkFailureNotice(plan, publish, hasOuter);
    checkLockedValue(plan, publish);
    checkAbortedTransaction(plan, publish, hasOuter);
    checkLaterChange(plan, publish);
    checkCallbacks(plan, publish);
  }
}

/** States `last-write` for a message that follows a write which is not part of any run. */
function record(
  plan: ScopePlan,
  handler: Located,
  result: CodemodResult,
  dispatches: readonly Dispatch[],
  runs: readonly Run[],
): CodemodResult {
  const shared = runs.flatMap(({ write }) => stepsIn(plan, write));
  const isApart = (step: TraceStep): boolean =>
    !runs.some(({ write }) => contains(write, rootOf(step).node)) && !shared.some((each) => isSameUnit(each, step));
  const apart = [...findRowWrites(plan.steps), ...plan.steps.filter((step) => isUnresolved(plan, step))].filter(
    isApart,
  );
  const isCut = hasUntracedWrites(plan, handler);
  const entries = dispatches.flatMap((dispatch) => {
    const run = runs.find((each) => each.dispatches.includes(dispatch));
    const isLast = run !== undefined && (isCut || apart.some((step) => mayPrecede(step, dispatch.publish)));
    const protection: Protection = isLast ? 'last-write' : 'all-writes';
    const writes = run === undefined ? [] : stepsIn(plan, run.write).filter(isWrite).slice(-1).map(cite);
    return dispatch.findings.map((finding) => ({
      id: finding.id,
      message: {
        ...recordMessage(finding, protection, findSender(finding)),
        ...(writes.length > 0 && { writes }),
      },
    }));
  });
  const messages = entries.map(({ message }) => message);
  const protection = weakestOf(messages.map((each) => each.protection)) ?? 'all-writes';
  const protections = Object.fromEntries(entries.map(({ id, message }) => [id, message.protection]));
  return withRecord(plan, result, { form: 'explicit', options: [], protection, messages }, protections);
}
