/**
 * Checks the transactions and connections that the user's code opens or is given, such as `db.transaction((tx) => …)`.
 *
 * A scope (`withOutbox` or `withInbox`) puts all queries of its region on one connection. The user's transactions must
 * still commit and roll back the same work as before, or the rewrite is refused.
 *
 * - A handle is a value that stands for one connection or transaction, such as `tx`.
 * - A query's `enlistment` is `session` on a dedicated connection, `needed` if its client has to be wrapped in
 *   `enlist(…)`, and `present` if it is already. Its `action` is `session` if it takes such a connection from the pool.
 * - A state's `kind` says whose code the scope wraps: a handler's, a subscriber's, or that of a handler's caller.
 */
import { findOrmRewriter } from '../../../adapters/orms.js';
import type { ServiceConfig } from '../../../core/config.js';
import { NAME_THE_ORM } from '../../../workspace/handles.js';
import { transactionsOf, type Write } from '../../../core/finding.js';
import { isSameSpan, isWithin } from '../../../core/place.js';
import { ts } from '../../../core/typescript.js';
import { findIn, isInside } from '../../../editing/ast.js';
import { referencedNames } from '../../../editing/scope.js';
import {
  describe,
  isQuery,
  type QueryStep,
  levelsOf,
  isPublish,
  isUnder,
  type Level,
  type TraceStep,
  isInFrame,
  type TraceFrame,
  rangeOf,
  isWrite,
} from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { backgroundCalls, isDeferredAlready, leadsTo } from '../reading/trace/background.js';
import { flowOf } from '../reading/trace/flow.js';
import { indexOf } from '../reading/trace/step-index.js';
import { parameterOf } from '../reading/values/function-values.js';
import { runsWithoutGivenTransaction } from '../reading/values/known-values.js';
import { checkBypass } from './bypassing-writes.js';
import { type PlanState, publishesAfter, followsWrite } from './plan-state.js';
import { isDatabaseName, mentionsTransaction, TRANSACTION } from '../reading/code/usual-names.js';

/** Checks that the queries of a region can share one connection, and that its transactions keep their meaning there. */
export function checkSharedConnection(state: PlanState): void {
  const queries = state.steps.filter(isQuery).filter((step) => isRelevant(state, step));
  // `false`: no query is treated as one whose error is caught.
  for (const step of queries) checkHandle(state, step, false);
  checkNested(
    state,
    queries.filter((step) => step.action === 'transaction' && flowOf(step, true).swallowers.length > 0),
  );
  checkCovered(state);
  checkCommit(state);
  const isNestable = state.code.context.service.database !== 'mongodb';
  const unsupported = queries.find(
    (step) => step.locksTable === true || (step.action === 'transaction' && !isNestable),
  );
  if (unsupported !== undefined)
    state.verdict.refuse(
      'query-unsupported',
      `${describe(unsupported.node)} cannot run inside the scope's transaction.`,
    );
}

/** Refuses transaction boundaries that the scope cannot control. It cannot delay the commit of a transaction begun before it. */
export function checkCommit(state: PlanState): void {
  const isBoundary = ({ action, node }: QueryStep): boolean =>
    action === 'transaction' || action === 'commit' || node.getText().includes('.commitTransaction(');
  // Every known caller gives a transaction. For any other, the scope holds the new one, which no outside call may see.
  const isUnused = (step: QueryStep): boolean =>
    runsWithoutGivenTransaction(state.code, step.node) && indexOf(state.steps).externals.after(step).length === 0;
  const boundaries = state.region.isInTransaction === true ? state.steps.filter(isQuery).filter(isBoundary) : [];
  const boundary = boundaries.find((step) => !isUnused(step));
  if (boundary !== undefined)
    state.verdict.refuse('transaction-shape', {
      cause: `${describe(boundary.node)} begins or commits a transaction.`,
      advice: 'Move it before the first write or after the publish.',
    });
  const [first] = indexOf(state.steps).controls.all;
  if (first?.action === 'commit' && publishesAfter(state, first).length > 0 && state.verdict.reasons.length === 0)
    state.verdict.refuse('transaction-handed-in', {
      cause: `${describe(first.node)} commits a transaction that begins elsewhere.`,
      advice: 'Begin it in the function that publishes.',
    });
}

/** False for queries that stay unchanged: reads that end before the first write, and subqueries. */
export function isRelevant(state: PlanState, step: QueryStep): boolean {
  if (step.action !== 'read') return true;
  const { lost } = flowOf(step, true);
  // A subquery: a builder that is passed to another call instead of being awaited.
  if (step.isLazy && lost !== null && step.enlistment !== 'present' && ts.isCallExpression(lost.node.parent))
    return false;
  const isInTransaction = isInTransactionCallback(step);
  const opened = indexOf(state.steps)
    .queries.before(step)
    .some(({ action }) => action !== 'read');
  return (
    state.kind === 'subscriber' ||
    isInTransaction ||
    opened ||
    followsWrite(state, step) ||
    step.enlistment === 'present'
  );
}

/** Checks nested transactions. On a joined pool they share one connection, so a message cannot be attributed to one of them. */
export function checkNested({ steps, verdict }: PlanState, caught: readonly QueryStep[]): void {
  const transactionOf = (step: TraceStep): Level | undefined =>
    levelsOf(step).find(({ frame }) => frame.kind === 'transaction');
  const inner = steps
    .filter(isQuery)
    .find(
      (step) =>
        step.action === 'transaction' &&
        step.enlistment === 'needed' &&
        transactionOf(step) !== undefined &&
        !isFallback(step),
    );
  if (inner !== undefined)
    verdict.refuse('mixed-transactions', {
      cause: `${describe(inner.node)} opens a transaction inside another one, and ${describeNesting(inner)}.`,
      advice: "Move it out of that transaction's callback.",
    });
  const isParallel = steps.some(
    (step) =>
      isQuery(step) &&
      (useOf(step.node).isStarted || levelsOf(step).some(({ frame }) => /^(?:map|for-each)$/.test(frame.kind))),
  );
  const publish = steps
    .filter(isPublish)
    .find((step) => caught.some((query) => query.action === 'transaction' && isUnder(step, query)));
  if (isParallel && publish !== undefined)
    verdict.refuse('catch-in-span', {
      cause: `${describe(publish.node)} is in a transaction whose failure is caught, beside parallel queries, so its message would outlive a rollback.`,
      advice: 'Publish after that transaction.',
    });
}

function describeNesting(inner: QueryStep): string {
  return passesHandle(inner) ? 'outboxify cannot tell whether that is a savepoint' : 'survives its rollback today';
}

const GIVEN_TRANSACTION = new RegExp(String.raw`(?:^|\.)(?:${TRANSACTION}|t|manager)$`);

/** True for `outer ? work(outer) : db.transaction(work)` if the caller passes `outer`, so that no transaction is opened. */
function isFallback({ frame: { fn, site } }: QueryStep): boolean {
  const given = site !== null && ts.isCallExpression(site) ? site.arguments : [];
  const outer = fn.parameters[given.findIndex((each) => GIVEN_TRANSACTION.test(each.getText()))];
  const passesOn = (node: ts.Node): boolean =>
    ts.isCallExpression(node) &&
    parameterOf(node.expression) !== null &&
    node.arguments[0]?.getText() === outer?.name.getText();
  return outer !== undefined && findIn(fn, passesOn) !== undefined;
}

/**
 * Whether today's code rolls a write back when a later step fails, because one transaction of its own holds both. With
 * the same step twice, it tells whether that step is inside such a transaction.
 */
export function isUndoneWith({ steps }: Pick<PlanState, 'steps'>, write: TraceStep, step: TraceStep): boolean {
  for (let frame: TraceFrame | null = write.frame; frame !== null; frame = frame.parent)
    if ((frame.kind === 'transaction' || frame.isInTransaction === true) && isInFrame(step, frame)) return true;
  const { controls, positionOf } = indexOf(steps);
  const open = controls.before(step).at(-1);
  if (open?.action !== 'transaction' || positionOf(open) > positionOf(write)) return false;
  // A batch holds what is written in it. A transaction without a callback lasts until its commit.
  const hasList = ts.isCallExpression(open.node) && open.node.arguments.some(ts.isArrayLiteralExpression);
  const isBatch = hasList || open.orm.hasBatches === true;
  if (isBatch) return isUnder(write, open) && isUnder(step, open);
  return [step, ...controls.after(step)].some((each) => isQuery(each) && each.action === 'commit');
}

/** Refuses a query on an explicit connection or transaction, unless the region opens that handle. */
export function checkHandle(state: PlanState, step: QueryStep, isCaught: boolean): void {
  const { steps, verdict, code } = state;
  if (step.enlistment !== 'session' || (code.isJoined && isInCallersTransaction(state, step))) return;
  const earlier = [...indexOf(steps).queries.before(step), step];
  const opensHandle = earlier.some(
    ({ action, enlistment }) => enlistment !== 'session' && (action === 'session' || action === 'transaction'),
  );
  if (!opensHandle)
    verdict.refuse('transaction-handed-in', {
      cause: `${describe(step.node)} runs on a connection that the handler shares or is given.`,
      advice: "Take the connection from a pool in the handler, or call 'store' on it by hand.",
    });
  else if (isCaught && !code.isJoined && !earlier.some(({ action }) => action === 'transaction'))
    verdict.refuse('catch-in-span', {
      cause: `The error of ${describe(step.node)} is caught, and would abort the transaction.`,
      advice: 'Let the error pass.',
    });
}

/**
 * True if a query's handle is a caller's transaction, which a joined pool detects, unlike a bare connection. A handle of
 * Knex or Sequelize is always taken for a transaction. Otherwise the scan must have seen one around every write, and a
 * subscriber has no caller to open it.
 */
function isInCallersTransaction({ findings, kind }: PlanState, { orm, node }: QueryStep): boolean {
  if (orm.passesTransactions === true) return true;
  const writes = findings.flatMap((finding) => finding.writes);
  const ofThisQuery = writes.filter(({ span }) => isWithin(span, rangeOf(node)));
  const relevant = ofThisQuery.length > 0 ? ofThisQuery : writes;
  return kind !== 'subscriber' && relevant.flatMap(transactionsOf).every((each) => each !== null);
}

/** Checks that each write that the scan reports is a traced query, and refuses or notes transactions that the region does not open. */
export function checkCovered(state: PlanState): void {
  const { findings, steps, verdict, kind, code } = state;
  const queries = steps.filter(isQuery);
  // One entry for each transaction in which a write can run. `transaction` is null where it runs in none.
  const runs = findings.flatMap(({ writes }) =>
    writes.flatMap((write) => transactionsOf(write).map((transaction) => ({ ...write, transaction }))),
  );
  const background = backgroundCalls(steps);
  const followsCommit = (write: Write): boolean =>
    steps.some(isWrite) && (background.some((call) => leadsTo(call, write)) || isDeferredAlready(code, write));
  for (const write of runs.filter((each) => !followsCommit(each))) {
    const { transaction, file, line } = write;
    const matching = queries.filter(({ node, madeAt = node }) => isWithin(write.span, rangeOf(madeAt)));
    // Where the scan has had only a wrapper's type, it reports the call of that wrapper.
    const isWrapped = (step: QueryStep): boolean =>
      levelsOf(step).some(({ node }) => isSameSpan(write.span, rangeOf(node)));
    if (matching.length === 0 && verdict.reasons.length === 0 && !queries.some(isWrapped))
      verdict.refuse('no-codemod', describeUnknownWrite(state, write));
    // A repository function can be reached by several call paths, and the scan reports only one.
    const isOnReportedPath = (step: TraceStep): boolean =>
      levelsOf(step).some(({ node }) => isWithin((write.path[0] ?? write).span, rangeOf(node)));
    if (transaction === null) {
      // On another path, a query that is handed the transaction may well use it.
      const hasOtherPath = !matching.every(isInTransactionCallback) || hasSkippedPath(write, matching);
      const bypass = matching
        .filter((step) => (isOnReportedPath(step) && !hasOtherPath) || !passesHandle(step))
        .find((step) => bypassesTransaction(state, step));
      if (bypass !== undefined) checkBypass(state, bypass, (step) => isUndoneWith(state, step, bypass));
      continue;
    }
    // The write's transaction is opened outside the region, such as by a caller of the handler.
    const isOuter = kind !== 'caller' && !queries.some(({ node }) => isWithin(transaction.span, rangeOf(node)));
    if (!isOuter) continue;
    if (code.isJoined && kind !== 'subscriber') checkOuter({ findings, verdict }, write);
    // A joined subscriber passes if each of these writes is in a transaction callback within its region.
    else if (!code.isJoined || !matching.every(isInTransactionCallback))
      verdict.refuse('transaction-handed-in', {
        cause: `The write at ${file}:${line} runs in a transaction that '${transaction.function}' opens, and not every caller of the handler is known to hand in one of its own.`,
        advice: "Call 'store' with that transaction by hand.",
      });
  }
  // The other rules all start from the first write.
  if (runs[0] !== undefined && kind === 'handler' && verdict.reasons.length === 0 && !steps.some(isWrite))
    verdict.refuse('unknown-call', {
      cause: `The source does not show when the write at ${runs[0].file}:${runs[0].line} runs.`,
      advice: 'Await it in a statement of its own.',
    });
  checkPassedHandle(state);
}

/** Says why a write of the scan is no query of the trace. */
function describeUnknownWrite({ code }: PlanState, write: Write): { cause: string; advice: string } {
  const { orm, file, line, receiver, span } = write;
  const byHand = "Store the event by hand, with 'store' in the transaction of the write.";
  const [call, { service }] = [code.callAt(span), code.context];
  const name = call === null ? `The write (${file}:${line})` : describe(call);
  if (receiver !== null && findOrmRewriter(receiver.module) === undefined)
    return {
      cause: `The write (${file}:${line}) goes through '${orm}', whose transactions outboxify cannot open.`,
      advice: byHand,
    };
  if (receiver !== null)
    return {
      cause: `${name} runs in code that could not be followed from the handler.`,
      advice: `Call that code directly. Or s${byHand.slice(1)}`,
    };
  if (service.orm !== null)
    return {
      cause: `${name} looks like a write, but its object is not known to belong to ${service.orm}.`,
      advice: `If it does, give that object its type. Otherwise s${byHand.slice(1)}`,
    };
  return describeUnknownLibrary(service);
}

export function describeUnknownLibrary(service: ServiceConfig): { cause: string; advice: string } {
  return {
    cause: `The database library of '${service.name}' is not known, so its writes cannot be put into a transaction.`,
    advice: NAME_THE_ORM,
  };
}

/**
 * True if the scan has seen a write both with and without a transaction because it follows both branches of a wrapper,
 * as in `outer ? work(outer) : db.transaction(work)`, while the trace shows that only the second one runs.
 */
function hasSkippedPath(write: Write, [step, ...others]: readonly QueryStep[]): boolean {
  if (step === undefined || others.length > 0 || transactionsOf(write).every((each) => each === null)) return false;
  return levelsOf(step).some(
    ({ frame: { kind, site, fn } }) => kind === 'transaction' && site !== null && !isInside(fn, site),
  );
}

/** True for a query that runs while a transaction is open, and does not use it: `db.transaction(() => pool.query(…))`. */
function bypassesTransaction(state: PlanState, step: QueryStep): boolean {
  const text = step.node.getText();
  // The scan cannot see the option in `model.update(values, { transaction })` if it does not know the model.
  const hasTransactionOption = step.isInferred === true && passesHandle(step) && /\btransaction\b/.test(text);
  if (hasTransactionOption) return false;
  if (!isInTransactionCallback(step) && !isBesideTransaction(state, step)) return false;
  return !/\.transacting\(/.test(text);
}

/** Notes or refuses a transaction that callers pass in, such as a parameter `trx` or `options.transaction`. */
function checkPassedHandle({ code, host, kind, region, verdict }: PlanState): void {
  const parameterNames = host.parameters.map(({ name }) => name.getText());
  const isPassedHandle = (node: ts.Node): boolean => {
    if (!ts.isIdentifier(node) && !ts.isPropertyAccessExpression(node)) return false;
    const { parent } = node;
    const isPropertyName = ts.isPropertyAccessExpression(parent) && !isInside(node, parent.expression);
    if (isPropertyName) return false;
    const names = node.getText().split(/\??\./);
    // That is Koa's HTTP session, unless it can be one of MongoDB.
    if (names.join('.') === 'ctx.session' && code.context.service.database !== 'mongodb') return false;
    return (
      isDatabaseName(names.at(-1) ?? '') &&
      parameterNames.some((text) => text.split(/\W+/).includes(names[0] ?? '')) &&
      !/^req/.test(names[0] ?? '')
    );
  };
  const passedHandle = region.statements.flatMap((statement) => findIn(statement, isPassedHandle) ?? [])[0];
  if (passedHandle !== undefined && code.isJoined) verdict.notes.add(OUTER_TRANSACTION_NOTE);
  else if (passedHandle !== undefined && kind !== 'subscriber')
    verdict.refuse('transaction-handed-in', {
      cause: `Callers can pass their own transaction as ${describe(passedHandle)}, and the publish cannot wait for its commit.`,
      advice: "Move the publish to those callers, after their transactions, or call 'store' with it by hand.",
    });
}

function isInTransactionCallback(step: TraceStep): boolean {
  return levelsOf(step).some(({ frame }) => frame.kind === 'transaction');
}

/** True if a write runs between a transaction's begin and its commit, but is not passed that transaction. */
function isBesideTransaction(state: PlanState, step: QueryStep): boolean {
  return (
    state.code.isJoined &&
    state.kind === 'handler' &&
    step.enlistment === 'needed' &&
    !mentionsTransaction(step.node.getText()) &&
    isUndoneWith(state, step, step)
  );
}

/** True if the transaction is passed towards a step, as `tx` is in `db.transaction((tx) => save(tx))`. */
function passesHandle(step: TraceStep): boolean {
  const level = levelsOf(step).find(({ frame }) => frame.kind === 'transaction');
  const handle = level?.frame.fn.parameters[0]?.name.getText();
  return level !== undefined && handle !== undefined && referencedNames(level.node).has(handle);
}

const OUTER_TRANSACTION_NOTE =
  'In a transaction that is open around the scope, the events are stored there and sent after its commit. A send that fails is then logged, and no longer rolls that transaction back.';

/** Refuses if one write is in an outer transaction and another bypasses it: two connections cannot commit with one event. */
function checkOuter({ findings, verdict }: Pick<PlanState, 'findings' | 'verdict'>, inside: Write): void {
  const all = findings.flatMap(({ writes }) => writes);
  // A write whose transaction is optional may be in one for one publish, and in none for another.
  const isAlone = (write: Write): boolean => transactionsOf(write).every((each) => each === null);
  const isSame = (one: Write, other: Write): boolean =>
    isSameSpan(one.span, other.span) && one.path[0]?.span.start === other.path[0]?.span.start;
  const beside = all.find((write) => all.every((each) => !isSame(each, write) || isAlone(each)));
  if (beside === undefined) verdict.notes.add(OUTER_TRANSACTION_NOTE);
  else
    verdict.refuse('mixed-transactions', {
      cause: `The write at ${inside.file}:${inside.line} runs in a transaction that is open around the handler, and that at ${beside.file}:${beside.line} bypasses it.`,
      advice: 'Pass the transaction to both.',
    });
}
