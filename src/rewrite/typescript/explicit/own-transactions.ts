/** Finds the transaction of the code's own that a step runs in, and checks that an event can be stored in it. */
import { ts } from '../../../core/typescript.js';
import { callsIn, isFunctionNode, isInside, statementOf, unwrap, type FunctionNode } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { refuse } from '../../engine/refusal.js';
import { catchesAt } from '../rules/catches.js';
import { loopsAround } from '../rules/order.js';
import { methodOf } from '../reading/code/method-name.js';
import {
  callerOf,
  describe,
  isInFailurePath,
  isInFrame,
  isQuery,
  isUnder,
  levelsOf,
  type Level,
  type QueryStep,
  type TraceFrame,
  type TraceStep,
} from '../reading/code/steps.js';
import { alwaysFails, useOf } from '../reading/code/uses.js';
import { flowOf } from '../reading/trace/flow.js';
import { indexOf } from '../reading/trace/step-index.js';
import { findExits } from '../reading/values/exits.js';
import { isUndoneWith } from '../rules/own-transactions.js';
import type { FormState } from './sites.js';

export interface OwnTransaction {
  readonly opener: QueryStep;
  /** Null if the library commits after a callback. */
  readonly commit: QueryStep | null;
  /** The function whose statements run in it: its callback, or the function that begins and commits it. */
  readonly body: TraceFrame;
  /** The name of its handle there. */
  readonly handle: string;
  /** The call of the project's own `withTransaction(callback)`, if `body` is that callback. */
  readonly wrapper: Level | null;
}

export function findOwnTransaction(state: FormState, step: TraceStep): OwnTransaction | null {
  const { controls } = indexOf(state.steps);
  const isCommit = isQuery(step) && step.action === 'commit';
  if (!isCommit && !isUndoneWith(state, step, step)) return null;
  const frames = levelsOf(step).map(({ frame }) => frame);
  const callback = frames.findLast(({ kind }) => kind === 'transaction');
  const opener =
    callback === undefined
      ? controls.before(step).at(-1)
      : controls.all.find((each) => each.node === callback.site && each.frame === callback.parent);
  if (opener?.action !== 'transaction')
    refuse('transaction-handed-in', `The transaction around ${describe(step.node)} has no handle in the source.`);
  const own = callback === undefined ? readByHand(state, opener) : readCallback(opener, callback);
  const passed = frames.find(
    ({ fn, parent }) => parent === own.body && !isInside(fn, parent.fn) && isGivenInPlace(fn, opener),
  );
  return passed === undefined ? own : readWrapper(own, passed);
}

function readCallback(opener: QueryStep, body: TraceFrame): OwnTransaction {
  const { node } = opener;
  const isOfSession = ts.isCallExpression(node) && methodOf(node) === 'withTransaction';
  const handle = isOfSession ? opener.root : body.fn.parameters[0]?.name;
  const takesModels = opener.orm.id === 'knex' && body.fn.parameters.length > 1;
  if (handle === undefined || !ts.isIdentifier(handle) || takesModels)
    refuse('transaction-shape', `The callback of ${describe(node)} has no parameter for its transaction.`);
  return { opener, commit: null, body, handle: handle.text, wrapper: null };
}

function readByHand({ steps }: FormState, opener: QueryStep): OwnTransaction {
  const later = indexOf(steps).controls.after(opener);
  const end = later.findIndex(({ action }) => action === 'transaction');
  const [commit, other] = end < 0 ? later : later.slice(0, end);
  const statement = commit && statementOf(commit.node)?.statement;
  const isPlain =
    commit?.frame === opener.frame &&
    statement === useOf(commit.node).node.parent &&
    useOf(commit.node).kind === 'awaited';
  if (!isPlain || other !== undefined || !ts.isIdentifier(unwrap(commit.root)))
    refuse('transaction-shape', `${describe(opener.node)} does not end in one awaited commit of the same function.`);
  return { opener, commit, body: opener.frame, handle: unwrap(commit.root).getText(), wrapper: null };
}

/** True for a function that is written as an argument of the call which leads to the opener. */
function isGivenInPlace(fn: FunctionNode, opener: QueryStep): boolean {
  return fn.parent === opener.frame.site;
}

function readWrapper(own: OwnTransaction, body: TraceFrame): OwnTransaction {
  const { site, fn } = body;
  const at =
    site !== null && ts.isCallExpression(site) ? site.arguments.findIndex((each) => each.getText() === own.handle) : -1;
  const handle = fn.parameters[at]?.name;
  if (site === null || handle === undefined || !ts.isIdentifier(handle))
    refuse('transaction-shape', `${describe(fn.parent)} does not pass its transaction to its callback.`);
  return { ...own, body, handle: handle.text, wrapper: callerOf(own.opener) };
}

/** Returns the queries that run in a transaction. */
export function listQueriesIn(state: FormState, { opener, commit }: OwnTransaction): readonly QueryStep[] {
  const { queries, positionOf } = indexOf(state.steps);
  const isInside = (step: QueryStep): boolean =>
    commit === null ? isUnder(step, opener) : positionOf(step) < positionOf(commit);
  return queries.after(opener).filter((step) => isInside(step) && /^(?:read|write)$/.test(step.action));
}

/** Refuses a transaction that may end in another way than by an error or by its one commit. */
export function checkOwnTransaction(state: FormState, own: OwnTransaction): void {
  const { opener, commit, body } = own;
  for (const query of listQueriesIn(state, own).filter((each) => !isInFailurePath(each))) {
    const { swallowers, isUnawaited } = flowOf(query, true);
    const isInBody = (level: Level): boolean =>
      isInFrame(level, body) && (commit === null || level.frame !== commit.frame || !isInside(commit.node, level.node));
    if (swallowers.some(isInBody))
      refuse(
        'catch-in-span',
        `The error of ${describe(query.node)} is caught, and 'store' would fail in the aborted transaction.`,
      );
    if (isUnawaited && query.action === 'write')
      refuse('write-not-awaited', `The source does not show that the transaction waits for ${describe(query.node)}.`);
  }
  if (commit !== null && own.wrapper === null) return;
  if (!isFunctionNode(body.fn) || body.fn.parent !== (own.wrapper ?? opener).node)
    refuse('transaction-shape', `${describe(opener.node)} is given its callback by name. Write it in place.`);
  const ending = callsIn(body.fn).find((call) => /^(?:commit|rollback|abortTransaction)/.test(methodOf(call)));
  if (ending !== undefined && opener.orm.rollbackThrows !== true)
    refuse('transaction-shape', `${describe(ending)} ends the transaction inside its callback.`);
}

/**
 * Checks a function below the handler that owns a transaction: it always runs that once, and then only returns. Returns
 * the expression that it returns, or null for none.
 */
export function checkOwner(state: FormState, { opener, commit }: OwnTransaction): ts.Expression | null {
  const { frame } = opener;
  const end = commit ?? opener;
  const { positionOf } = indexOf(state.steps);
  const isLater = (step: TraceStep): boolean =>
    isInFrame(step, frame) && positionOf(step) > positionOf(end) && !isUnder(step, end) && step.kind !== 'await';
  const isCleanUp = (step: TraceStep): boolean =>
    (isQuery(step) && step.action === 'rollback') || (step.kind === 'throw' && isInFailurePath(step));
  const later = state.steps.find((step) => isLater(step) && !isCleanUp(step));
  if (later !== undefined && state.isByHand !== true)
    refuse('external-await', `${describe(later.node)} runs between the commit and the publish.`);
  const [exit, other] = findExits(frame.fn, frame.fn.body === undefined ? [] : [frame.fn.body]);
  const isSkipped = (node: ts.Node): boolean =>
    ts.isIfStatement(node) || ts.isConditionalExpression(node) || ts.isCaseBlock(node);
  const use = useOf(end.node);
  const isPlain =
    frame.kind === 'call' &&
    other === undefined &&
    (exit === undefined || exit.end >= end.node.end) &&
    /^(?:awaited|returned)$/.test(use.kind) &&
    !use.isStarted &&
    ts.findAncestor(end.node, (node) => (node === frame.fn ? 'quit' : isSkipped(node))) === undefined &&
    loopsAround(end).every((loop) => loop.frame !== frame) &&
    catchesAt(end).every(({ body }) => ts.isBlock(body) && alwaysFails(body));
  if (!isPlain)
    refuse('helper-own-transaction', `The function around ${describe(opener.node)} may return without its one commit.`);
  if (frame.fn.body !== undefined && !ts.isBlock(frame.fn.body)) return frame.fn.body;
  return exit !== undefined && ts.isReturnStatement(exit) ? (exit.expression ?? null) : null;
}

/** True if an expression is the result of a call, directly or through one constant. */
export function isResultOf(value: ts.Expression | null, call: ts.Node | null): boolean {
  if (value === null) return false;
  const node = unwrap(value);
  if (ts.isAwaitExpression(node)) return isResultOf(node.expression, call);
  if (!ts.isIdentifier(node)) return node === call;
  const variable = findVariable(node, node.text);
  const isConstant =
    variable !== null && ts.isVariableDeclaration(variable) && (variable.parent.flags & ts.NodeFlags.Const) !== 0;
  return isConstant && isResultOf(variable.initializer ?? null, call);
}
