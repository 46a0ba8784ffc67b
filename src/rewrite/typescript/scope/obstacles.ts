/**
 * Finds what is in the way of a hold, apart from barriers.
 *
 * An obstacle is a fact that keeps a scope from holding a region's writes, such as a write that nothing awaits. The scope
 * then begins later. A doubt is code that could not be followed. The write is held, and its protection is `conditional`.
 */
import { ts } from '../../../core/typescript.js';
import { callsIn, isFunctionNode } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { Verdict } from '../../engine/verdict.js';
import { findChain, isInvocation } from '../reading/code/chains.js';
import { oncePerView } from '../reading/code/code.js';
import { isQuery, type Level, type QueryStep, type TraceStep } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { checkCollections } from '../rules/mongodb-rules.js';
import { checkCommit, checkSharedConnection } from '../rules/own-transactions.js';
import type { PlanState } from '../rules/plan-state.js';
import { checkForeignScopes } from '../rules/pool-rules.js';
import { checkDatabase, withPoolLibrary } from '../rules/service-rules.js';
import { listSharedPromises } from '../rules/shared-promises.js';
import { flowOf } from '../reading/trace/flow.js';
import { isInOtherStore } from '../reading/trace/separate-work.js';
import { framesOf, indexOf } from '../reading/trace/step-index.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { withCommitsFirst } from './commits-first.js';
import type { Draft } from './draft.js';
import { findHandledWrite } from './failed-commits.js';
import { findSavedFlag } from './saved-flags.js';
import type { Hold } from './holds.js';
import { describeObservableHook, describeUnseenHook } from '../sending/hook-effects.js';
import { listDroppedWork } from './late-calls.js';
import { findLimiterObstacle } from './limiter-holds.js';
import { endsBefore, mayPrecede, runsWith } from '../rules/order.js';
import { findCoverage } from './protection.js';
import type { Part } from './regions.js';
import { hasUnseenOutput } from '../sending/unseen-output.js';
import type { Fact } from '../../../core/rewrite-record.js';
import { fact, toFact, toSpotFact } from './facts.js';

type Plan = Pick<Draft, 'state' | 'sends' | 'commits' | 'coverage' | 'unclear' | 'traced'>;

/** Returns the first obstacle and the first doubt. `moved` has what cannot move into a callback. */
export function findObstacles(plan: Plan, moved: Verdict): Pick<Draft, 'obstacle' | 'doubt'> {
  const { state } = plan;
  const verdict = new Verdict({});
  const findings = state.findings.map((each) => ({
    ...each,
    writes: each.writes.filter((write) => !isInOtherStore(write)),
  }));
  checkSharedConnection({ ...state, findings, verdict });
  if (state.code.context.service.database === 'mongodb') checkCollections({ ...state, verdict });
  const doubt = toFact(verdict.firstCause()) ?? findDoubt(plan);
  const spots = plan.coverage.messages.map(({ weakSpot }) => weakSpot);
  const forcedCommit = spots.every((each) => each?.isCertain === true) ? spots[0] && toSpotFact(spots[0]) : undefined;
  const boundaries = new Verdict({});
  checkCommit({ ...state, steps: withoutOptionalTransactions(state), verdict: boundaries });
  checkForeignScopes({ ...state, verdict: boundaries });
  // A question about the move is no obstacle: the owner is asked once the scope is chosen.
  const unmovable = moved.reasons.length > 0 ? moved.firstCause() : undefined;
  const obstacle =
    toFact(unmovable ?? boundaries.firstCause()) ?? forcedCommit ?? findObstacle(plan) ?? (doubt && findRefusal(state));
  return { obstacle, doubt };
}

/** In a transaction, code such as `current ? work() : db.transaction(work)` joins that. The runtime sees which branch runs. */
function withoutOptionalTransactions({ steps, region }: PlanState): readonly TraceStep[] {
  const [write] = indexOf(steps).writes.all;
  if (region.isInTransaction !== true || write === undefined) return steps;
  return steps.filter((step) => !isQuery(step) || step.action !== 'transaction' || runsWith(step, write));
}

/** A doubtful hold must not cost the handler its offer: a scope that begins later may pass the rules for the database. */
function findRefusal(state: PlanState): Fact | null {
  const verdict = new Verdict(state.code.context.answers);
  checkDatabase({ ...state, verdict }, { isDefault: true });
  return verdict.reasons.length > 0 ? toFact(verdict.firstCause()) : null;
}

function findObstacle({ state, sends, commits: { stuck, writes }, coverage, traced, unclear }: Plan): Fact | null {
  const { steps } = state;
  // The code's own transaction is as open as it was.
  if (state.region.isInTransaction === true) return null;
  const announced = listAnnounced(steps, indexOf(steps).writes.all);
  const isDropped = (write: TraceStep): boolean =>
    flowOf(write, true).detached.some(({ node }) => useOf(node).kind === 'discarded');
  const [first] = announced;
  if (first !== undefined && listAnnounced(steps, writes).length === 0 && announced.every(isDropped))
    return fact`Nothing waits for ${first.node}.`;
  const elsewhere = state.findings.flatMap((each) => each.writes).find(isInOtherStore);
  if (elsewhere !== undefined && !coverage.hasLastWrites)
    return {
      text: `'${elsewhere.operation}' (${elsewhere.file}:${elsewhere.line}) goes to another store than the outbox's.`,
      place: elsewhere,
    };
  // On MongoDB, the tracer says that of any transaction, which a scope of one write does hold.
  const unheld = (state.code.context.service.database === 'mongodb' ? [] : unclear).find(
    (call) =>
      traced.hasRefused('query-unsupported', call.node) &&
      coverage.messages.every(({ send }) => endsBefore(call, send.step) && runsWith(call, send.step)) &&
      !precedesLastWrites(coverage, call),
  );
  if (unheld !== undefined) return fact`A scope cannot keep ${unheld.node} in its transaction.`;
  const limiter = findLimiterObstacle(state);
  if (limiter !== null) return limiter;
  const race = findRace(state);
  if (race !== undefined) return fact`A query that ${race} stops waiting for would still delay the message.`;
  const serializable = indexOf(steps).controls.all.findLast(({ node }) => isSerializable(node));
  const followsCommit = coverage.messages.some(({ send }) => !send.isInTransaction);
  if (serializable !== undefined && followsCommit && !precedesLastWrites(coverage, serializable))
    return fact`${serializable.node} is serializable, so its commit may fail.`;
  const hook = describeUnseenHook(withPoolLibrary(state), writes);
  if (hook !== null) return fact`A query may run ${hook}.`;
  return describeHarm({ state, sends, writes, points: [] }, stuck);
}

/** True if a draft would protect a message, were it not for what a slow or failed commit could do. */
export function isGapByPrecaution({ state, sends, commits, coverage, obstacle }: Draft): boolean {
  const { withoutPrecautions: plain = commits, writes, stuck } = commits;
  const isAffected =
    obstacle === null
      ? coverage.protection === 'gap'
      : obstacle.text === describeHarm({ state, sends, writes, points: [] }, stuck)?.text;
  if (!isAffected || writes.length === 0 || plain.stuck.length > 0) return false;
  return findCoverage(state, sends, plain).messages.some(({ protection }) => protection !== 'gap');
}

/** Says what would go wrong in a hold, where neither a late call nor a commit helps. Null if nothing would. */
export function describeHarm(hold: Hold, [stuck]: readonly TraceStep[]): Fact | null {
  if (stuck !== undefined) return fact`No commit fits before ${stuck.node}, which others can observe.`;
  if (hold.writes.length === 0) return null;
  const handled = findHandledWrite(hold);
  if (handled !== undefined)
    return fact`The code that handles an error of ${handled.node} would not get that of a later commit.`;
  const flag = findSavedFlag(hold);
  if (flag !== undefined) return fact`After a failed commit, ${flag} would let the code take the write for done.`;
  const [shared] = listSharedPromises(hold.state.steps);
  if (shared !== undefined) return fact`${shared.keeper} would let other requests go on before the commit.`;
  const [dropped] = listDroppedWork(hold);
  if (dropped === undefined) return null;
  return fact`Nothing awaits ${dropped.work.node}, which cannot move behind the commit. Its queries would delay the handler.`;
}

/**
 * True for a scope that protects no write, if holding one would not be safe or would depend on held output. With
 * `sendFirst`, the runtime holds nothing anyway.
 */
export function mayNotHold({ draft, protections }: Part, sendsFirst: boolean): boolean {
  const { state, sends, commits } = draft;
  const { code, steps, findings } = state;
  if (findings.some(({ writes }) => writes.length > 0)) {
    const needsHooks = draft.doubt !== null || commits.exposed.length > 0;
    return needsHooks && !sendsFirst && [...protections.values()].every((each) => each === 'gap');
  }
  const { externals, writes } = indexOf(steps);
  const calls = externals.all.filter((step) => !sends.some(({ parts }) => parts.has(step)));
  if (sendsFirst) return false;
  if (findLimiterObstacle(state) !== null) return true;
  if (findRace(state) !== undefined || describeUnseenHook(withPoolLibrary(state), writes.all) !== null) return true;
  const hold = { state, sends, writes: writes.all, points: commits.points };
  const { points, stuck, exposed } = withCommitsFirst(hold, { ...commits, writes: writes.all, stuck: [] });
  if (points.length > commits.points.length || exposed.length > 0) return true;
  if (describeHarm(hold, stuck) !== null || listDroppedWork(hold).length > 0) return true;
  if (describeObservableHook(withPoolLibrary(state), writes.all) !== null) return true;
  return writes.all.length + calls.length > 1 && calls.some((call) => hasUnseenOutput(code, call));
}

function findRace({ code, steps }: PlanState): ts.Node | undefined {
  const roots = [...framesOf(steps)].flatMap(({ fn, statements = [fn] }) => statements);
  return roots.flatMap((root) => listRacesIn(code, root))[0];
}

function findDoubt({ state, commits, coverage, unclear }: Plan): Fact | null {
  const call = unclear.find((each) => !precedesLastWrites(coverage, each));
  if (call !== undefined) return fact`What ${call.node} does to the transaction is known only at run time.`;
  if (state.region.isInTransaction === true) return null;
  const { steps } = state;
  const [write] = listAnnounced(steps, indexOf(steps).writes.all);
  if (write === undefined && !coverage.hasLastWrites) return fact`The source does not show when the write runs.`;
  if (write !== undefined && listAnnounced(steps, commits.writes).length === 0)
    return fact`The source does not show whether ${write.node} is awaited.`;
  const hook = describeObservableHook(withPoolLibrary(state), commits.writes);
  if (hook !== null) return fact`The write may run ${hook}.`;
  const [exposed] = commits.exposed;
  if (exposed === undefined || coverage.messages.some(({ protection }) => protection === 'conditional')) return null;
  return fact`Only the runtime's hooks keep ${exposed.node} from telling of an uncommitted write.`;
}

function listAnnounced(steps: readonly TraceStep[], writes: readonly TraceStep[]): readonly TraceStep[] {
  return writes.filter((write) => indexOf(steps).publishes.all.some((publish) => mayPrecede(steps, write, publish)));
}

/** True for a call that has ended when the last write of any message begins. */
function precedesLastWrites({ hasLastWrites, messages }: Plan['coverage'], call: Level): boolean {
  const isLater = (write: QueryStep): boolean => endsBefore(call, write) && write.enlistment !== 'handle';
  return hasLastWrites && messages.every(({ lastWrites }) => lastWrites.every(isLater));
}

function isSerializable(call: ts.Node): boolean {
  return (
    ts.isCallExpression(call) &&
    call.arguments.some((each) => !isFunctionNode(each) && /serializable/i.test(each.getText()))
  );
}

/** Returns each `Promise.race` with a query among its arguments, and each call of a helper such as `withTimeout`. */
const listRacesIn = oncePerView((code, root: ts.Node): readonly ts.Node[] => {
  const hasRace = (text: string): boolean => /\bPromise\.(?:race|any)\b/.test(text);
  const isRacingCall = (call: ts.CallExpression): boolean => {
    const callee = call.expression.getText();
    const functions = calleeFunctions(code, call).map((fn) => fn.getText());
    if (hasRace(callee) || functions.some(hasRace)) return true;
    const mayHaveTimer =
      functions.length === 0 || functions.some((text) => /timeout\(|timer\(/i.test(text.slice(text.indexOf('('))));
    return mayHaveTimer && /(?<!set|\.)timeout$|deadline$/i.test(callee);
  };
  const isQueryValue = (node: ts.Node): boolean => {
    const value = ts.isIdentifier(node) ? findVariable(node, node.text)?.initializer : node;
    if (value === undefined) return false;
    const effects = ts.isCallExpression(value) ? code.resolved(value)?.effects : undefined;
    const isBuilder = isInvocation(value) && findChain(code, value) !== null;
    return isBuilder || effects?.read === true || effects?.write === true;
  };
  const racesQuery = (node: ts.CallExpression): boolean =>
    node.arguments
      .flatMap((each) => (ts.isArrayLiteralExpression(each) ? [...each.elements] : each))
      .some(isQueryValue) && isRacingCall(node);
  return callsIn(root).filter(racesQuery);
});
