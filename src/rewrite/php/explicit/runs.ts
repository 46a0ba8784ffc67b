/**
 * Finds the runs of a handler. A run is the statement that commits a write, and the statements after it up to its last
 * dispatch. Their messages move up into that transaction, so those statements may only build messages, send and log.
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../frontends/php/syntax.js';
import { refuse } from '../../engine/refusal.js';
import { findRowWrites } from '../rules/barriers.js';
import { branchesOf, isBlock, leavesFunction, outcomesOf, statementsOf } from '../reading/source/flow.js';
import { startsLine } from '../reading/source/layout.js';
import {
  ancestorsOf,
  contains,
  describe,
  findAll,
  isCall,
  isFunction,
  isLoop,
  nameOf,
  ofType,
  type Located,
} from '../reading/source/nodes.js';
import type { PhpCode } from '../reading/trace/code.js';
import { setsUnmappedProperty } from '../reading/trace/entity-changes.js';
import { caughtTypes, isWrite, rootOf, swallowersOf, type Level, type TraceStep } from '../reading/trace/steps.js';
import type { ScopePlan } from '../rules/plan-state.js';
import { guardWork, isLogging } from './by-hand/work.js';
import type { Dispatch } from './dispatches.js';

export interface Run {
  /** The statement that writes, or that commits the handler's own transaction. */
  readonly write: PhpNode;
  /** What follows it, or the `try` that it ends. */
  readonly statements: readonly PhpNode[];
  readonly dispatches: readonly Dispatch[];
}

export function stepsIn({ steps }: ScopePlan, node: PhpNode): readonly TraceStep[] {
  return steps.filter((step) => contains(node, rootOf(step).node));
}

/**
 * Returns a run for each group of dispatches, or refuses. With `keepsWork`, other work may stay between the commit and
 * the dispatch. No rewrite does that, since an error of the work then no longer prevents the message.
 */
export function findRuns(plan: ScopePlan, dispatches: readonly Dispatch[], keepsWork: boolean): readonly Run[] {
  const [first] = dispatches;
  if (first === undefined) return [];
  const { holder, previous } = findPreviousWrite(plan, first);
  const siblings = statementsOf(holder.parent ?? holder).filter(({ start }) => start >= previous.end);
  const has = (statement: PhpNode): boolean => dispatches.some((each) => contains(statement, each.statement));
  const isWork = (each: PhpNode): boolean => !has(each) && findObstacle(plan, each, dispatches, true) !== undefined;
  const work = keepsWork ? siblings.filter((each) => each.end <= holder.start && isWork(each)) : [];
  const following = siblings.filter((each) => !work.includes(each));
  const obstacle = following.find((each) => findObstacle(plan, each, dispatches, true) !== undefined);
  if (obstacle !== undefined && obstacle.start <= holder.start) {
    const node = findObstacle(plan, obstacle, dispatches, true) ?? obstacle;
    refuse(
      'transaction-shape',
      keepsWork
        ? `${describe({ file: plan.region.file, node })} has to be parted from the code that builds and dispatches the message.`
        : `${describe({ file: plan.region.file, node })} lies between the write and its dispatch, where only code that builds a message or logs can be.`,
    );
  }
  const free = following.filter(({ start }) => start < (obstacle?.start ?? Infinity));
  const statements = free.slice(0, free.findLastIndex(has) + 1);
  const own = dispatches.filter((each) => statements.some((statement) => contains(statement, each.statement)));
  const run = { write: descend(plan, previous), statements, dispatches: own };
  const moved = statements.filter((each) => !isLogging({ file: plan.region.file, node: each }));
  for (const statement of work) guardWork(plan, statement, moved);
  guardLayout(plan, run);
  guardCaughtErrors(run);
  guardCaughtBuilding(plan, run);
  return [run, ...findRuns(plan, dispatches.slice(own.length), keepsWork)];
}

/** Returns the nearest statement before a dispatch that writes, and its sibling that holds the dispatch. */
function findPreviousWrite(plan: ScopePlan, { statement, call }: Dispatch): { holder: PhpNode; previous: PhpNode } {
  const writes = new Set(findRowWrites(plan.steps));
  const commits = (each: PhpNode): boolean =>
    stepsIn(plan, each).some((step) => writes.has(step) || step.kind === 'commit' || isWrite(step));
  for (const holder of [statement, ...ancestorsOf(statement)]) {
    if (isFunction(holder)) break;
    const siblings = holder.parent !== null && isBlock(holder.parent) ? statementsOf(holder.parent) : [];
    const previous = siblings.findLast((each) => each.end <= holder.start && commits(each));
    if (previous !== undefined) return { holder, previous };
  }
  refuse('transaction-shape', `No write of its function precedes ${describe({ file: plan.region.file, node: call })}.`);
}

/** Returns the statement itself, or the last one of a `try` that the code leaves after an error. */
function descend(plan: ScopePlan, statement: PhpNode): PhpNode {
  if (statement.type === 'expression_statement') return statement;
  const [body, ...catches] = statement.type === 'try_statement' ? outcomesOf(statement) : [];
  const last = body && statementsOf(body).at(-1);
  if (last === undefined || !catches.every(leavesFunction) || hasFinally(statement))
    refuse(
      'transaction-shape',
      `The write in ${describe({ file: plan.region.file, node: statement })} does not always come directly before the dispatch.`,
    );
  return descend(plan, last);
}

function hasFinally({ children }: PhpNode): boolean {
  return children.some(({ type }) => type === 'finally_clause');
}

/** Returns the code that keeps a statement out of a run. With `isTop` it is a sibling of the write, and can stay behind. */
function findObstacle(
  plan: ScopePlan,
  statement: PhpNode,
  dispatches: readonly Dispatch[],
  isTop: boolean,
): PhpNode | undefined {
  const dispatch = dispatches.find((each) => each.statement === statement);
  const inBlock = (block: PhpNode | undefined, staysTop: boolean): PhpNode | undefined =>
    block?.type === 'compound_statement'
      ? statementsOf(block).flatMap((each) => findObstacle(plan, each, dispatches, staysTop) ?? [])[0]
      : statement;
  const hasDispatch = dispatches.some((each) => contains(statement, each.statement));
  if (statement.type === 'try_statement')
    return isTop && hasDispatch && !hasFinally(statement) ? inBlock(fieldOf(statement, 'body'), true) : statement;
  const bodies = hasDispatch ? listBodies(statement) : [];
  const step = stepsIn(plan, statement).find(
    (each) =>
      rootOf(each).node !== dispatch?.call &&
      !bodies.some((body) => body !== undefined && contains(body, rootOf(each).node)) &&
      !(each.kind === 'change' && setsUnmappedProperty(plan.code, each)),
  );
  if (step !== undefined) return rootOf(step).node;
  if (findAll([statement], ofType('yield_expression', 'reference_assignment_expression')).length > 0) return statement;
  if (bodies.length === 0 && mayFail(plan.code, { file: plan.region.file, node: dispatch?.message ?? statement }, 3))
    return statement;
  if (bodies.length > 0) return bodies.flatMap((body) => inBlock(body, false) ?? [])[0];
  const fits =
    dispatch !== undefined ||
    isLocalAssignment(statement) ||
    (isTop && isLogging({ file: plan.region.file, node: statement }));
  return fits ? undefined : statement;
}

/** Whether code, or a function that it calls, has an expression that fails on ordinary values without a `throw`. */
function mayFail(code: PhpCode, { file, node }: Located, depth: number): boolean {
  const lacksDefault = (each: PhpNode): boolean =>
    each.type === 'match_expression' && findAll([each], ofType('match_default_expression')).length === 0;
  const fails = (call: PhpNode): boolean => {
    const callee = code.resolved({ file, node: call })?.callee;
    if (callee?.kind !== 'project') return call.type === 'scoped_call_expression' && nameOf(file, call) === 'from';
    const functions = depth === 0 ? [] : callee.functions.flatMap(({ span }) => code.project.functionAt(span) ?? []);
    return functions.some((each) => mayFail(code, each, depth - 1));
  };
  return findAll([node], (each) => lacksDefault(each) || (isCall(each) && fails(each))).length > 0;
}

function listBodies(statement: PhpNode): readonly (PhpNode | undefined)[] {
  if (statement.type === 'if_statement') return branchesOf(statement).bodies;
  return statement.type === 'foreach_statement' ? [fieldOf(statement, 'body')] : [];
}

export function isLocalAssignment({ type, children: [inner] }: PhpNode): boolean {
  return (
    type === 'expression_statement' &&
    inner?.type === 'assignment_expression' &&
    fieldOf(inner, 'left')?.type === 'variable_name'
  );
}

/** The error of a dispatch deletes the rows of the messages after it, so the code must not go on to send those. */
function guardCaughtErrors({ statements, dispatches }: Run): void {
  const last = dispatches.at(-1);
  for (const dispatch of dispatches) {
    const isRepeated = dispatch.isList || ancestorsOf(dispatch.call, statements[0]?.parent).some(isLoop);
    const skipsRest = ({ frame, node }: Level): boolean =>
      frame.caller === null && last !== undefined && contains(node.parent ?? node, last.call);
    const clause = swallowersOf(dispatch.publish, /./).find((each) => !skipsRest(each));
    if (clause !== undefined && (isRepeated || dispatch !== last))
      refuse('catch-in-span', `After ${describe(clause)}, the code goes on to send further messages.`);
  }
}

/** The code that builds a message leaves its `try`, so its error would fail the request, and roll the write back. */
function guardCaughtBuilding({ region: { file } }: ScopePlan, { statements, dispatches }: Run): void {
  const takesAnyError = (node: PhpNode): boolean =>
    node.type === 'catch_clause' &&
    caughtTypes({ file, node }).some((type) => !/^(?:Transport|AMQP)\w*Exception$|^ExceptionInterface$/.test(type));
  const builds = (node: PhpNode): boolean =>
    (isCall(node) || node.type === 'object_creation_expression') && dispatches.every(({ call }) => call !== node);
  for (const attempt of statements.filter(({ children }) => children.some(takesAnyError))) {
    const moved = statementsOf(fieldOf(attempt, 'body') ?? attempt).filter((node) => !isLogging({ file, node }));
    const [node] = findAll(moved, builds);
    if (node !== undefined) refuse('catch-in-span', `${describe({ file, node })} would leave its 'try'.`);
  }
}

/** A log line stays behind the commit, so no assignment that it reads may move past it. */
function guardLayout(plan: ScopePlan, { write, statements }: Run): void {
  const { file } = plan.region;
  const all = findAll(
    statements,
    ({ type, parent }) => type.endsWith('_statement') && parent !== null && isBlock(parent),
  );
  const isOvertaken = (log: PhpNode): boolean =>
    isLogging({ file: plan.region.file, node: log }) &&
    all.some(
      (later) =>
        later.start > log.start &&
        isLocalAssignment(later) &&
        sourceOf(file, log).includes(sourceOf(file, fieldOf(later.children[0] ?? later, 'left'))),
    );
  const node = [write, ...all].find((each) => !startsLine(file.text, each.start) || isOvertaken(each));
  if (node !== undefined)
    refuse('transaction-shape', `${describe({ file, node })} cannot be parted from the statements beside it.`);
}
