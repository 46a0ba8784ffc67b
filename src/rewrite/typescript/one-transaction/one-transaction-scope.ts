/**
 * Plans the scope that holds all writes of a handler in one transaction. Unlike a scope of one write, it rolls the
 * writes back after an error, and sends messages only after the commit. It is used for `--answer gap=close`, and for a
 * message that precedes its writes.
 *
 * The region has to cover the anchors.
 */
import type { Finding } from '../../../core/finding.js';
import type { CodemodResult } from '../../../core/outcome.js';
import { recordMessage } from '../../../core/rewrite-record.js';
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, type FunctionNode } from '../../../editing/ast.js';
import { readRecovery } from '../../../outbox-code/node/recovery.js';
import type { CodemodContext, HandlerFindings } from '../../engine/codemod.js';
import { OUTAGE_FAILS_NO_REQUEST } from '../../engine/questions/protection.js';
import { isRefused } from '../../engine/results.js';
import { Verdict } from '../../engine/verdict.js';
import { checkCallers } from '../writing/capture/enclosed-handlers.js';
import { planEvents } from '../writing/capture/routes.js';
import { Code } from '../reading/code/code.js';
import { checkHeldSteps } from '../reading/code/limits.js';
import { fileOf } from '../reading/code/steps.js';
import { bodyIdNotes, finishScopes, refuseRegion, type FinishedScope } from '../writing/edits/finish.js';
import { ScopeEdits, type ScopeState } from '../writing/edits/scope-edits.js';
import { checkMovable, noteLateError } from '../writing/edits/wrap.js';
import { findTransactionCallers } from '../reading/region/callers.js';
import {
  anchorsOf,
  covers,
  findRegion,
  findRegionInTransaction,
  openersOf,
  type Region,
  type StatementRegion,
} from '../reading/region/region.js';
import { findExpressionRegion, toSyncRegion } from '../reading/region/sync-region.js';
import { canCommitSoFar } from '../rules/plan-state.js';
import { traceRegion } from '../reading/trace/trace-region.js';
import { Tracer } from '../reading/trace/tracer.js';
import { capturePublishes } from '../transaction-rules/deferred-publishes.js';
import { placeExternalCalls } from '../transaction-rules/external-places.js';
import {
  followsCommit,
  renderOptions,
  planTransaction,
  type TransactionNeeds,
} from '../transaction-rules/scope-options.js';
import { checkService } from '../transaction-rules/service-checks.js';
import { findUndeferrable, withBackgroundQueries } from './background-queries.js';
import { checkCatches } from './catch-rules.js';
import { commitEachRound, divideAtLoops } from './round-scopes.js';

const ALL_OR_NOTHING =
  'The writes and their events now commit together. An error between the first write and the last publish rolls all of them back, and messages are sent only after the commit.';

const TOGETHER = 'The writes and their events now commit together, and messages are sent only after the commit.';

/**
 * Plans a scope that is one transaction from the first write to the last publish. With `isKept`, an error commits the
 * work too.
 *
 * If the handler has a transaction of its own, the scope goes around it, and it becomes a savepoint. The scope goes
 * inside instead if that is refused, as on MongoDB, or if a `catch` has to keep getting the error of the real commit.
 */
export function planOneTransaction(findings: HandlerFindings, context: CodemodContext, isKept = false): CodemodResult {
  const code = new Code(context, true);
  const fn = code.functionAt(findings[0].handler.span);
  const inner = fn === null ? null : findRegionInTransaction(code, fn, findings);
  const around = planRegions(code, findings, null, isKept);
  if (inner === null || !(isRefused(around) || catchesOwnCommit(inner))) return around;
  const inside = planRegions(code, findings, inner, isKept);
  if (!isRefused(inside)) return inside;
  // If both are refused, the reasons for the inner scope are reported only on MongoDB.
  return isRefused(around) && context.service.database === 'mongodb' ? inside : around;
}

/** True if a region is in a `try` that commits, and whose `catch` does not throw. */
function catchesOwnCommit({ fn, statements: [node] }: StatementRegion): boolean {
  const { tryBlock, catchClause } = ts.findAncestor(node.parent, ts.isTryStatement) ?? {};
  if (catchClause === undefined || enclosingFunction(catchClause) !== fn) return false;
  return /\bcommit/i.test(tryBlock?.getText() ?? '') && findIn(catchClause, ts.isThrowStatement) === undefined;
}

/** A function that gets a scope, with the nodes that its region must cover and the findings in that region. */
interface Host {
  readonly fn: FunctionNode;
  readonly anchors: readonly ts.Node[];
  readonly own: readonly Finding[];
}

/** Plans each scope of a handler. `inner` is the region to take in place of those around the writes' transactions. */
function planRegions(
  code: Code,
  findings: HandlerFindings,
  inner: StatementRegion | null,
  isKept: boolean,
): CodemodResult {
  const { context } = code;
  const verdict = new Verdict(context.answers);
  const edits = new ScopeEdits(code, verdict);
  const [{ handler }] = findings;
  const fn = code.functionAt(handler.span);
  const callers = code.isJoined ? [] : findTransactionCallers(code, findings);
  const listHosts = (): readonly Host[] => {
    if (callers.length > 0 || fn === null) return callers.map((caller) => ({ ...caller, own: findings }));
    const parts = inner === null ? divideAtLoops(code, fn, findings, verdict) : [findings];
    return parts.map((own) => ({ fn, anchors: [...anchorsOf(fn, own), ...openersOf(code, fn, own)], own }));
  };
  const hosts = listHosts();
  const scopes = hosts.flatMap(({ fn: host, anchors, own }) => {
    const found = inner ?? findRegion(code, host, anchors);
    const region = found === null ? findExpressionRegion(code, host, anchors) : toSyncRegion(code, found, anchors);
    if (region === null) return [];
    if ('list' in region) {
      noteLateError(region, verdict);
      checkMovable(region, verdict);
    }
    // Without a joined pool, a handler that is given its callers' transactions gets its scopes in those callers.
    const kind = callers.length > 0 ? 'caller' : 'handler';
    const trace = (awaited: readonly ts.Node[]): ScopeState => {
      const steps = traceRegion(() => new Tracer(code, own, verdict).waitingFor(awaited), region);
      checkHeldSteps(steps);
      return { code, subject: handler, findings: own, host, kind, region, steps, verdict, edits };
    };
    // The first trace shows which unawaited calls cannot be deferred. The second one treats them as awaited.
    const first = trace([]);
    const awaited = findUndeferrable(first);
    const state = awaited.length === 0 ? first : trace(awaited);
    const steps = withBackgroundQueries(state);
    return { state: { ...state, steps }, region, ...planScope({ ...state, steps }, isKept) };
  });
  if (scopes.length === 0 || scopes.length < hosts.length) refuseRegion(findings, verdict);
  const regions = scopes.map(({ region }) => region);
  if (regions.some((region, at) => regions.slice(0, at).some((other) => overlaps(region, other))))
    verdict.refuse(
      'mixed-transactions',
      `The transactions in which '${handler.name}' is called overlap. Give each a function of its own.`,
    );
  const isTogether = inner !== null || scopes.some(({ needs, commitsRounds }) => needs.keeps || commitsRounds);
  // The scope commits before an outside call, so not all writes commit with the event.
  const isSplit = scopes.some(({ state }) =>
    state.steps.some((step) => step.kind === 'external' && followsCommit(state, step)),
  );
  const summary = isTogether ? TOGETHER : ALL_OR_NOTHING;
  const protection = isSplit ? 'last-write' : 'all-writes';
  const publishes = scopes.flatMap(({ events }) => events.flatMap(({ steps }) => steps));
  const result = finishScopes({ code, findings, verdict, edits }, scopes, {
    form: 'one-transaction',
    options: isSplit ? ['commitSoFar'] : [],
    protection,
    recordMessages: (findSender) => findings.map((each) => recordMessage(each, protection, findSender(publishes))),
  });
  if (result.kind !== 'edits') return result;
  return { ...result, followUps: [summary, ...result.followUps, ...bodyIdNotes(code, findings)] };
}

function overlaps(one: Region, other: Region): boolean {
  return other.statements.some((each) => covers(one, each)) || one.statements.some((each) => covers(other, each));
}

interface PlannedScope extends Omit<FinishedScope, 'state' | 'region'> {
  readonly needs: TransactionNeeds;
  readonly commitsRounds: boolean;
}

/** Applies the rules for one traced region, and records the edits inside it. */
function planScope(state: ScopeState, isKept: boolean): PlannedScope {
  const { modes, deferred } = capturePublishes(state);
  placeExternalCalls(state, deferred);
  const needs = planTransaction(state, isKept && canCommitSoFar(state));
  checkService(state);
  checkCallers(state);
  const events = planEvents(state, modes);
  const { style } = state.edits.set.open(fileOf(state.region.fn));
  const recovers = canRecover(state);
  if (recovers) state.verdict.notes.add(OUTAGE_FAILS_NO_REQUEST);
  return {
    events,
    needs,
    onError: checkCatches(state),
    commitsRounds: commitEachRound(state),
    callee: 'withOutbox',
    renderOptions: (isDecorator) => renderOptions(events, needs, style, isDecorator, recovers),
  };
}

/** True if the scope can have `recover: true`, which hands a failed send over to recovery. */
function canRecover({ code }: ScopeState): boolean {
  const hasRecovery = readRecovery(code.context.workspace, code.context.service) !== null;
  return hasRecovery && code.isJoined;
}
