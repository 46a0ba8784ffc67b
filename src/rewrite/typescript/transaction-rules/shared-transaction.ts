/**
 * Finds the concurrency hazards of moving statements that commit one by one into a single transaction:
 *
 *   await accounts.update(from, …);
 *   await accounts.update(to, …);  // both rows now stay locked, so two opposite transfers deadlock
 *
 * `Hazards` lists the four kinds. A scope's option removes some of them, and the user is asked about the rest.
 *
 * - A `RowChange` is a statement that inserts or locks rows. Its `criteria` select its rows, and it `isKeyed` if it is
 *   an insert that tolerates a duplicate key.
 * - `sharesLoop(step, step)` tests whether a step is in a loop.
 * - `isUndoneWith` tests whether two steps already share a transaction of the user's own.
 */
import { oncePerObject, oncePerPair } from '../../../core/memo.js';
import { note } from '../../../core/note.js';
import { ts } from '../../../core/typescript.js';
import { isInside } from '../../../editing/ast.js';
import { assignedNames, findVariable, identifiersIn } from '../../../editing/scope.js';
import { isInFolder } from '../../../workspace/paths.js';
import {
  describeChildBeforeParent,
  describeOpposedUpdates,
  raiseHazard,
  READ_COMMITTED,
  toDeadlockQuestion,
  toIsolationQuestion,
  toTimeQuestion,
  toVisibilityQuestion,
  type HazardQuestion,
} from '../../engine/questions/concurrency.js';
import { isOrderedByTime } from '../../engine/time-order.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { oncePerService } from '../reading/code/sources.js';
import {
  ancestorsOf,
  describe,
  isQuery,
  isWrite,
  levelsOf,
  sharesLoop,
  type QueryStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { isOnNewRow } from '../reading/queries/new-rows.js';
import { isOnMysql } from '../reading/queries/queries.js';
import { isInspected } from '../reading/queries/read-uses.js';
import { rowChangeOf, tablesReadBy, textOf, type RowChange } from '../reading/queries/row-changes.js';
import { keyKindOf, mayReferTo } from '../reading/queries/unique-keys.js';
import { findHooks } from '../rules/hooks.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import { followsWrite, handlerQuestionId, type PlanState } from '../rules/plan-state.js';
import { commonFrameOf } from '../reading/trace/branches.js';
import { flowOf } from '../reading/trace/flow.js';
import { indexOf } from '../reading/trace/step-index.js';
import { isRepeatable } from './repeatable.js';
import { mayConflict } from './service-checks.js';
import { findQueryingValidators } from './validators.js';

export interface Hazards {
  /** A sentence that names the statements that can deadlock. */
  readonly deadlock: string | null;
  /** Two inserts that would get the same timestamp: PostgreSQL's `now()` is fixed for a whole transaction. */
  readonly tiedTimes: HazardQuestion | null;
  /** A read that checks a write against concurrent ones, such as a count after an insert, and would miss uncommitted rows. */
  readonly blindCheck: HazardQuestion | null;
  /** Describes a MySQL read that would use the transaction's snapshot, and so miss what others have committed since. */
  readonly staleRead: string | null;
}

/** The options of the scope (the generated `withOutbox` or `withInbox` block) that mitigate the hazards. */
export interface Remedies {
  readonly isReadCommitted: boolean;
  /** Whether the scope reruns its work after a deadlock or a write conflict. */
  readonly retry: boolean;
}

/** Returns the options that the scope needs, and asks the user about the hazards that no option removes. `keepsWork`: as in `findHazards`. */
export function checkSharedTransaction(state: PlanState, keepsWork = false): Remedies {
  const { code, steps, kind, verdict } = state;
  const ask = (hazard: HazardQuestion): void => raiseHazard(verdict, handlerQuestionId(state, hazard.kind), hazard);
  const { deadlock, blindCheck, tiedTimes, staleRead } = findHazards(code, steps, kind === 'subscriber', keepsWork);
  const retry =
    (deadlock !== null || mayConflict(state)) &&
    !(keepsWork && steps.filter(isQuery).some(mayHideConflict)) &&
    isRepeatable(state) &&
    !(deadlock !== null && steps.filter(isWrite).some(isCaughtInLoop));
  if (retry && code.context.service.database === 'postgresql') verdict.notes.add(`${RETRY} ${SLOW_DEADLOCK}`);
  else if (retry) verdict.notes.add(RETRY);
  else if (deadlock !== null) ask(toDeadlockQuestion(deadlock, { isSubscriber: kind === 'subscriber' }));
  const chunked = steps.filter(isWrite).find((step) => levelsOf(step).flatMap(ancestorsOf).some(isBatchLoop));
  if (chunked !== undefined && !isUndoneWith(state, chunked, chunked))
    verdict.notes.add(
      `All rounds of the loop around ${describe(chunked.node)} now commit together, and hold their locks until then. If it writes in batches to keep transactions short, change the handler by hand.`,
    );
  if (blindCheck !== null) ask(blindCheck);
  if (tiedTimes !== null) ask(tiedTimes);
  const ownTransaction = steps.filter(isQuery).find(({ action }) => action === 'transaction');
  const isReadCommitted =
    staleRead !== null ||
    (code.isJoined && isOnMysql(code) && ownTransaction === undefined && readsInTransaction(state));
  if (staleRead !== null && ownTransaction !== undefined)
    ask(toIsolationQuestion(staleRead, describe(ownTransaction.node)));
  else if (isReadCommitted) verdict.notes.add(READ_COMMITTED);
  return { isReadCommitted, retry };
}

/**
 * Returns the hazards of running `steps` in one transaction. `isOpenAtStart`: it begins before the first step, as with an inbox.
 * `keepsWork`: earlier work is committed despite an error.
 */
export function findHazards(
  code: Code,
  steps: readonly TraceStep[],
  isOpenAtStart: boolean,
  keepsWork = false,
): Hazards {
  const { database } = code.context.service;
  const all = steps
    .filter(isQuery)
    .filter(({ action }) => action === 'read' || action === 'write')
    .flatMap((step) => rowChangeOf(code, step) ?? []);
  // No other request can see or lock a row that this request has inserted.
  const changes = database === 'mongodb' ? [] : all.filter((change) => !isOnNewRow(code, change, all));
  const findPair: FindPair = (test, only) => {
    const end = only === undefined ? changes.length : changes.indexOf(only) + 1;
    for (const [at, first] of changes.slice(0, end).entries()) {
      const candidates = only === undefined ? changes.slice(at) : [only];
      const second = candidates.find(
        (each) => test(first, each) && newlyShareTransaction(steps, first.step, each.step),
      );
      if (second !== undefined) return [first, second];
    }
    return [];
  };
  return {
    deadlock:
      findOpposedUpdates(code, findPair) ??
      findOpposedInserts(code, findPair, keepsWork) ??
      (isOnMysql(code) ? findSharedLock(code, findPair) : null),
    blindCheck: findBlindCheck(code, steps, all),
    tiedTimes: database === 'postgresql' ? findTiedTimes(code, findPair) : null,
    staleRead: isOnMysql(code) ? findStaleRead(steps, isOpenAtStart) : null,
  };
}

/** True if a `catch` may swallow or replace the step's deadlock error. The runtime discards the work only if it sees that error. */
function mayHideConflict(step: TraceStep): boolean {
  const catches = (node: ts.Node): boolean =>
    ts.isTryStatement(node) || (ts.isCallExpression(node) && /^(?:catch|then)$/.test(methodOf(node)));
  return flowOf(step, true).swallowers.length > 0 || levelsOf(step).flatMap(ancestorsOf).some(catches);
}

/** Writes for which an ORM or the database also reads rows. */
const READS_TOO = /\.(?:save|flush|persistAndFlush|upsert\w*|\w+AndFetch\w*)\(|\bconnectOrCreate\b|\bselect\s/i;

/** True if the transaction may read or lock gaps. On a pool passed to `joinPool`, reads by hooks, validators and the ORM itself count too. */
function readsInTransaction(state: PlanState): boolean {
  const { code, steps, kind } = state;
  const queries = steps.filter(isQuery);
  const isOpenAt = (step: TraceStep): boolean =>
    kind === 'subscriber' || followsWrite(state, step) || sharesLoop(step, step);
  const reads = ({ action, node }: QueryStep): boolean => action === 'read' || READS_TOO.test(textOf(code, node));
  const changes = queries.flatMap((step) => rowChangeOf(code, step) ?? []);
  // At REPEATABLE READ, the search of an update or a delete locks gaps, and inserts into those deadlock.
  const searchesGap = (one: RowChange): boolean =>
    one.kind === 'update' && changes.some((other) => other.kind === 'insert' && other.table === one.table);
  return (
    queries.some((step) => (reads(step) && isOpenAt(step)) || findHooks(state, step.orm).length > 0) ||
    changes.some(searchesGap) ||
    findQueryingValidators(code, null).length > 0
  );
}

/** True for `while`, `do` and `for (;;)`, which may write in batches, unlike a loop over a list. */
function isBatchLoop(node: ts.Node): boolean {
  return ts.isWhileStatement(node) || ts.isDoStatement(node) || ts.isForStatement(node);
}

const RETRY = note(
  'task',
  "Calls at once can now deadlock or conflict, so the scope has 'retry: true' and runs its work again then, for up to two minutes. Keep that work free of effects other than queries and messages.",
);

const SLOW_DEADLOCK =
  'PostgreSQL takes a second to notice each deadlock, and the calls hold their connections meanwhile, so many of them on the same rows slow down the whole service. Taking the rows in one order prevents that.';

/** Returns the first pair of changes (possibly one twice) that passes `test` and will newly share a transaction. `second` fixes the later one. */
type FindPair = (test: (one: RowChange, other: RowChange) => boolean, second?: RowChange) => readonly RowChange[];

/** True if one request can run both steps (or one step twice), and they do not share a transaction yet. */
function newlyShareTransaction(steps: readonly TraceStep[], first: TraceStep, second: TraceStep): boolean {
  if (first !== second && !areAlternatives(first, second)) return !isUndoneWith({ steps }, first, second);
  return sharesLoop(first, second) && !isUndoneWith({ steps }, first, second);
}

/** Whether the first step is in a branch that the second cannot follow. Implementations of one call are alternatives, too. */
function areAlternatives(first: TraceStep, second: TraceStep): boolean {
  const [one, other] = commonFrameOf(first, second) ?? [first, second];
  if (one.node === other.node) return true;
  return [one.node, ...ancestorsOf(one)].some((node) => {
    const { parent } = node;
    if (isInside(other.node, node)) return false;
    if (ts.isIfStatement(parent) && node === parent.thenStatement && isInside(other.node, parent)) return true;
    if (ts.isConditionalExpression(parent) && node === parent.whenTrue && isInside(other.node, parent)) return true;
    const last = ts.isBlock(node) || ts.isCaseClause(node) ? node.statements.at(-1) : undefined;
    if (last === undefined) return false;
    if (ts.isBreakStatement(last)) return isInside(other.node, parent);
    return ts.isReturnStatement(last) || ts.isThrowStatement(last);
  });
}

const isCaughtInLoop = oncePerObject((step: TraceStep): boolean =>
  flowOf(step, true).swallowers.some((swallower) => sharesLoop(swallower, step)),
);

/** Describes two statements that lock different rows of one table, which two requests could do in opposite order. Null if none. */
function findOpposedUpdates(code: Code, findPair: FindPair): string | null {
  // A loop that catches the errors of its inserts expects some keys to be taken.
  const locks = (change: RowChange): boolean =>
    change.kind === 'update' ||
    change.isKeyed ||
    (isCaughtInLoop(change.step) && keyKindOf(code, change) !== 'generated');
  const [first, second] = findPair(
    (one, other) => one.table === other.table && locks(one) && locks(other) && !isSameRow(one, other),
  );
  if (first === undefined || second === undefined) return null;
  return describeOpposedUpdates(describe(first.step.node), describe(second.step.node));
}

/** Like `findOpposedUpdates`, for inserts: an insert waits for the commit of any transaction that has inserted the same key. */
function findOpposedInserts(code: Code, findPair: FindPair, keepsWork: boolean): string | null {
  const [first, second] = findPair((one, other) => {
    if (one.kind !== 'insert' || other.kind !== 'insert' || one.table !== other.table) return false;
    const key = keyKindOf(code, one);
    // A handler that `keepsWork` its rows after a duplicate-key error would lose them in a deadlock, so for it an unknown key counts too.
    const canCollide = key === 'unique' || (one === other && (key === 'natural' || (key === 'unknown' && keepsWork)));
    return canCollide && (one.criteria.length === 0 || !isSameRow(one, other));
  });
  if (first === undefined || second === undefined) return null;
  const inserts = [...new Set([first, second].map(({ step }) => describe(step.node)))].join(' and ');
  return `${inserts} can insert several rows into one table. Two calls that share two values of a unique column in opposite order deadlock.`;
}

/** True if two statements, or all iterations of one, select their rows by the same variables. */
function isSameRow(first: RowChange, second: RowChange): boolean {
  const { step, criteria } = first;
  if (step.node === second.step.node && first.kind === 'insert' && criteria.length > 0 && criteria.every(isConstant))
    return true;
  if (first === second) {
    const loop = ancestorsOf(step).findLast((node) => ts.isIterationStatement(node, false));
    const assigned = assignedNames(step.frame.fn);
    const varies = (name: ts.Identifier): boolean =>
      assigned.has(name.text) || isInside(findVariable(name, name.text) ?? step.frame.fn, loop);
    const [, caller] = levelsOf(step);
    const isRepeatedAbove =
      step.frame.kind !== 'root' &&
      (step.frame.kind !== 'call' || (caller !== undefined && sharesLoop(caller, caller)));
    return !isRepeatedAbove && !criteria.flatMap(identifiersIn).some(varies);
  }
  const isOfThis = (each: QueryStep): boolean =>
    each.frame === step.frame && /^this\s*\.\$query\(/.test(each.node.getText());
  if (isOfThis(step) && isOfThis(second.step)) return true;
  const [one = [], other = []] = listSelectingVariables(first, second);
  return one.every((name) => other.includes(name)) || other.every((name) => one.includes(name));
}

/** Returns the variables that select the rows of each change: in its criteria, or else in the call that leads to it from their common frame. */
function listSelectingVariables(first: RowChange, second: RowChange): readonly (readonly string[])[] {
  if (first.step.frame === second.step.frame) return [first.criteria, second.criteria].map(variablesIn);
  return (commonFrameOf(first.step, second.step) ?? []).map(({ node }) => {
    const given = ts.isCallExpression(node) ? node.arguments : [node];
    return variablesIn(given);
  });
}

function isConstant(node: ts.Node): boolean {
  if (ts.isPropertyAssignment(node)) return isConstant(node.initializer);
  if (ts.isObjectLiteralExpression(node)) return node.properties.length > 0 && node.properties.every(isConstant);
  return ts.isLiteralExpression(node);
}

/** Returns the variables that the nodes read, with their property paths, such as `order.id`. */
const variablesIn = oncePerObject((nodes: readonly ts.Node[]): readonly string[] =>
  nodes
    .flatMap(identifiersIn)
    .map((name) => ts.findAncestor(name, ({ parent }) => !ts.isPropertyAccessExpression(parent))?.getText() ?? ''),
);

/**
 * Describes a MySQL deadlock by lock upgrade, or returns null. InnoDB checks a foreign key or a taken key with a shared
 * lock, which a later update has to make exclusive.
 */
function findSharedLock(code: Code, findPair: FindPair): string | null {
  const [keyed, laterUpdate] = findPair(
    (one, other) => one.kind === 'insert' && one.isKeyed && other.kind === 'update' && one.table === other.table,
  );
  if (keyed !== undefined && laterUpdate !== undefined)
    return `If the row of ${describe(keyed.step.node)} exists, two calls at once deadlock at ${describe(laterUpdate.step.node)}.`;
  const isLockedBefore = oncePerPair(
    (insert: RowChange, table: string) =>
      findPair((one) => one.kind === 'update' && one.table === table, insert).length > 0,
  );
  const [insert, update] = findPair(
    (one, other) =>
      one.kind === 'insert' &&
      other.kind === 'update' &&
      one.table !== other.table &&
      mayReferTo(code, one.table, other.table) &&
      !isLockedBefore(one, other.table),
  );
  if (insert === undefined || update === undefined) return null;
  return describeChildBeforeParent(describe(insert.step.node), describe(update.step.node));
}

const AGGREGATE = /\b(?:count\w*|sum|max|min|avg|exists?\w*|aggregate|getCount|findAndCount\w*)\b ?[(<]/i;
const BY_ID = /\b_?id\b|By(?:Id|Pk)\b|\bfindUnique|\.reload\(|\.\$query\(/;
const NEGATION = /\$ne\b|\b(?:ne|not|whereNot)\b|<>|!=/i;

/** Finds a read that checks an earlier write but would miss concurrent uncommitted rows. A unique key or a commonly updated row is safe: the second request waits. */
function findBlindCheck(code: Code, steps: readonly TraceStep[], changes: readonly RowChange[]): HazardQuestion | null {
  // The first read that seems to decide nothing. It is reported only if no decisive one is found.
  let harmless: HazardQuestion | null = null;
  for (const { step, kind, table } of changes.filter((each) => isWrite(each.step) && !each.isKeyed)) {
    const isCheck = (read: QueryStep): boolean => {
      const isLink = /\.\$(?:add|set|remove)\(/.test(read.node.getText());
      if (isLink || !tablesReadBy(code, read.node).includes(table)) return false;
      const text = textOf(code, read.node);
      const seesOthers =
        AGGREGATE.test(text) || (kind === 'insert' && (!(BY_ID.test(text) || isGivenId(read)) || NEGATION.test(text)));
      return seesOthers && newlyShareTransaction(steps, step, read) && !followsFailureOf(step, read);
    };
    const later = indexOf(steps).queries.after(step);
    for (const read of later.filter((each) => each.action === 'read' && isCheck(each))) {
      // The search of a find-or-create helper that is called again could always miss a concurrent insert.
      const isEarlierSearch = read.frame.fn === step.frame.fn && read.node.end <= step.node.pos;
      const isDecisive = AGGREGATE.test(textOf(code, read.node)) || (!isEarlierSearch && isInspected(read));
      const hazard = toVisibilityQuestion(describe(step.node), describe(read.node), isDecisive);
      if (isDecisive) return hazard;
      harmless ??= hazard;
    }
  }
  return harmless;
}

/** Whether a read's filter is its function's first parameter, and the caller passes only an id there. */
function isGivenId({ node, frame: { fn, site } }: QueryStep): boolean {
  const filter = /\bwhere(?:: |\()(\w+)\s*[,})]/.exec(node.getText())?.[1] ?? '';
  const passed = site !== null && ts.isCallExpression(site) ? site.arguments[0]?.getText() : undefined;
  return filter === fn.parameters[0]?.name.getText() && /^\{\s*_?id(?:: [\w.]+)?,?\s*\}$/.test(passed ?? '');
}

/** Whether a read is in the `catch` of a `try` that holds nothing but the write, so that it runs only without that write. */
function followsFailureOf(write: QueryStep, read: QueryStep): boolean {
  const isOwnTry = (node: ts.Node): boolean =>
    ts.isTryStatement(node) &&
    node.tryBlock.statements.length === 1 &&
    node.tryBlock.statements.every(ts.isExpressionStatement) &&
    isInside(write.node, node.tryBlock) &&
    isInside(read.node, node.catchClause);
  return write.frame === read.frame && !sharesLoop(write, read) && ancestorsOf(write).some(isOwnTry);
}

const DATABASE_TIME =
  /(?<![.\w])now\(\)|\bcurrent_timestamp\b|\b(?:defaultNow|fn\.now|CreateDateColumn)\(|\btimestamps\(\w+, true/i;

/** Returns the schema texts, normalized, that give a table a time from the database. Prisma's `now()` comes from its client. */
const findTimedTables = oncePerService(({ context: { workspace, service } }, _: null): readonly string[] =>
  workspace
    .files()
    .filter(
      (file) =>
        /\.(?:sql|[cm]?[jt]s)$/.test(file) && isInFolder(file, service.root) && !isInFolder(file, service.outbox),
    )
    .map((file) => workspace.read(file) ?? '')
    .filter((text) => /now|timestamp|CreateDateColumn/i.test(text))
    .flatMap((text) => text.split(/(?=create ?table\b|\bpgTable\()/i))
    .filter((text) => DATABASE_TIME.test(text))
    .map((text) =>
      text
        .replace(/\breferences\s+[\w."]+/gi, '')
        .toLowerCase()
        .replaceAll('_', ''),
    ),
);

/** Whether two inserts would get the same time from PostgreSQL in one transaction. */
function wouldTie(code: Code, one: RowChange, other: RowChange): boolean {
  const { step, table } = one;
  if (one.kind !== 'insert' || other.kind !== 'insert' || table !== other.table) return false;
  return (
    DATABASE_TIME.test(step.node.getText()) ||
    ((step.orm.setsDefaultTime !== true || /\$\w+Raw/.test(step.node.getText())) &&
      findTimedTables(code, null).some((text) => text.includes(table)))
  );
}

/** Finds two inserts that would get the same `now()`, preferring a table that the service orders by time. */
function findTiedTimes(code: Code, findPair: FindPair): HazardQuestion | null {
  const areTied = (one: RowChange, other: RowChange): boolean => wouldTie(code, one, other);
  const ordered = findPair((one, other) => areTied(one, other) && isOrderedByTime(code.context, one.table));
  const [first, second] = ordered.length > 0 ? ordered : findPair(areTied);
  if (first === undefined || second === undefined) return null;
  return toTimeQuestion(describe(first.step.node), describe(second.step.node), ordered.length > 0);
}

/** Describes a repeated read in the transaction, or returns null. At REPEATABLE READ, MySQL's default, all reads see the first one's snapshot. */
function findStaleRead(steps: readonly TraceStep[], isOpenAtStart: boolean): string | null {
  const queries = steps.filter(isQuery);
  const opening = queries.findIndex(({ action }) => action !== 'read');
  const isOpenAt = (step: QueryStep, at: number): boolean =>
    isOpenAtStart ||
    (opening >= 0 && at >= opening) ||
    queries.some((each) => each.action === 'write' && sharesLoop(each, step));
  const readsTwice = ({ node }: QueryStep): boolean => /\.find(?:OrCreate|CreateFind)\(/.test(node.getText());
  const reads = queries.filter((step, at) => (step.action === 'read' || readsTwice(step)) && isOpenAt(step, at));
  const stale = reads.find(
    (step, at) =>
      readsTwice(step) || reads.slice(0, at + 1).some((earlier) => newlyShareTransaction(steps, earlier, step)),
  );
  if (stale === undefined) return null;
  return describe(stale.node);
}
