/**
 * Divides a handler's publishes into sites. A site becomes one `outboxEvent`: its messages are stored in one
 * transaction, and one `send` follows that commit.
 */
import { ts } from '../../../core/typescript.js';
import { isAsync, isFunctionNode, isInside, statementOf } from '../../../editing/ast.js';
import { refuse } from '../../engine/refusal.js';
import type { Send } from '../sending/sends.js';
import {
  describe,
  fileOf,
  isQuery,
  levelsOf,
  type Level,
  type TraceFrame,
  type TraceStep,
} from '../reading/code/steps.js';
import { alwaysFails } from '../reading/code/uses.js';
import { cannotFollow } from '../reading/trace/branches.js';
import { stepsUnder } from '../reading/trace/step-index.js';
import { alwaysExits, findExits } from '../reading/values/exits.js';
import { bare, calleeFunctions } from '../reading/values/origins.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { isLogStatement } from './inert-code.js';
import { findOwnTransaction, type OwnTransaction } from './own-transactions.js';

/** What all rules of this form share while one handler is planned. */
export interface FormState extends ScopeState {
  /** The calls whose effect on a transaction the tracer could not tell. */
  readonly unclear: readonly Level[];
  /** Set for a patch that is only printed. Work may stay before its `send`, and its completion checks what it has. */
  readonly isByHand?: true;
}

export interface Site {
  /** The function that gets the `outboxEvent`: the handler, or a callback in it. */
  readonly frame: TraceFrame;
  /** Its statement with the last write or the commit. */
  readonly head: ts.Statement;
  readonly sends: readonly [Send, ...Send[]];
  /** Set if the publishes stand inside this transaction. */
  readonly around: OwnTransaction | null;
}

type Head = Omit<Site, 'sends'>;

export function listSites(state: FormState, sends: readonly Send[]): readonly Site[] {
  const sites = new Map<ts.Statement, Head & { readonly sends: Send[] }>();
  for (const send of sends) {
    const head = findHead(state, send);
    if (head === null) continue;
    const site = sites.getOrInsertComputed(head.head, () => ({ ...head, sends: [] }));
    if (site.frame !== head.frame || (site.around === null) !== (head.around === null))
      refuse('several-publishes', `The publishes around ${describe(head.head)} cannot share one 'send'.`);
    site.sends.push(send);
  }
  return [...sites.values()].flatMap(({ sends: [first, ...rest], ...head }) => {
    if (first === undefined) return [];
    checkFrame(state, head, first);
    return { ...head, sends: [first, ...rest] };
  });
}

/** Returns null for a publish that follows no write. */
function findHead(state: FormState, { step }: Send): Head | null {
  const around = findOwnTransaction(state, step);
  if (around !== null) {
    const { frame, node } = around.wrapper ?? around.commit ?? around.opener;
    const head = statementOf(node)?.statement;
    if (head === undefined)
      refuse('transaction-shape', `No statement can follow ${describe(node)}. Put it in a block.`);
    return { frame, head, around };
  }
  const isEarlierEnd = (each: TraceStep): boolean => endsWork(each) && !cannotFollow(each, step);
  for (const { frame, node } of levelsOf(step))
    for (let place = statementOf(node); place !== null; place = statementOf(place.list)) {
      const { pos } = place.statement;
      const head = place.list.statements.findLast(
        (each) => each.end <= pos && stepsUnder(state.steps, { frame, node: each }).some(isEarlierEnd),
      );
      if (head !== undefined) return { frame, head, around };
    }
  return null;
}

/** True for a write or a commit. */
export function endsWork(step: TraceStep): boolean {
  return isQuery(step) && /^(?:write|commit)$/.test(step.action);
}

function checkFrame({ host }: FormState, { frame, head, around }: Head, { step }: Send): void {
  const { fn } = frame;
  if (fileOf(fn) !== fileOf(host) || !isInside(fn, host))
    refuse(
      around === null ? 'publisher-does-more' : 'helper-own-transaction',
      `The function that makes ${describe(step.call)} has a write of its own, ${describe(head)}.`,
    );
  if (!isAsync(fn) || fn.asteriskToken !== undefined)
    refuse('not-async', `The function around ${describe(head)} is not async, so it cannot await a transaction.`);
  if (levelsOf({ frame, node: head }).some((level) => /^(?:scope|transaction)$/.test(level.frame.kind)))
    refuse('transaction-handed-in', `${describe(head)} runs in a transaction that is open around it.`);
}

/**
 * Returns the simple statements that end the work of `statement`, one for each branch. Every run that gets past
 * `statement` has run exactly one of them, and after that only logs and the release of a connection.
 */
export function listLastStatements(
  state: FormState,
  frame: TraceFrame,
  statement: ts.Statement,
): readonly ts.Statement[] {
  const listIn = (inner: ts.Statement | undefined): readonly ts.Statement[] => {
    if (inner !== undefined && alwaysExits(inner)) return [];
    if (inner === undefined || !hasEnd(inner))
      refuse('conditional-publish', `Some runs of ${describe(statement)} write nothing, and still reach the publish.`);
    return listLastStatements(state, frame, inner);
  };
  const hasEnd = (node: ts.Node): boolean => stepsUnder(state.steps, { frame, node }).some(endsWork);
  const checkInert = (each: ts.Statement): void => {
    if (state.isByHand === true && findExits(frame.fn, [each]).length === 0) return;
    if (!isLogStatement(state, { frame, node: each }) && !releasesConnection(state, { frame, node: each }))
      refuse('external-await', `${describe(each)} runs between the write and the publish.`);
  };
  if (ts.isExpressionStatement(statement) || ts.isVariableStatement(statement)) return [statement];
  if (ts.isIfStatement(statement)) return [statement.thenStatement, statement.elseStatement].flatMap(listIn);
  if (ts.isBlock(statement)) {
    const at = statement.statements.findLastIndex(hasEnd);
    statement.statements.slice(at + 1).forEach(checkInert);
    return listIn(statement.statements[at]);
  }
  if (!ts.isTryStatement(statement))
    refuse('mixed-transactions', `The source does not show which write of ${describe(statement)} is the last.`);
  const { tryBlock, catchClause, finallyBlock } = statement;
  if (catchClause !== undefined && !alwaysExits(catchClause.block) && !endsInThrowingCall(state, catchClause.block))
    refuse('catch-in-span', `After ${describe(catchClause)}, the publish runs although the write has failed.`);
  finallyBlock?.statements.forEach(checkInert);
  return listIn(tryBlock);
}

/** True if a block ends with the call of a function that always throws, as in `fail(error);`. */
function endsInThrowingCall({ code }: FormState, { statements }: ts.Block): boolean {
  const last = statements.at(-1);
  if (last === undefined || !ts.isExpressionStatement(last)) return false;
  const isAwaited = ts.isAwaitExpression(last.expression);
  const callees = calleeFunctions(code, bare(last.expression));
  const throws = (fn: ts.Node): boolean =>
    isFunctionNode(fn) &&
    fn.body !== undefined &&
    ts.isBlock(fn.body) &&
    (isAwaited || (!isAsync(fn) && ts.isThrowStatement(fn.body.statements.at(-1) ?? fn))) &&
    alwaysFails(fn.body);
  return callees.length > 0 && callees.every(throws);
}

/** True for `client.release()` and `await session.endSession()`. */
export function releasesConnection({ steps }: FormState, level: Level): boolean {
  const inside = stepsUnder(steps, level).filter(({ kind }) => kind !== 'await');
  const isRelease = (step: TraceStep): boolean =>
    isQuery(step) && /\.(?:release|endSession)\(/.test(step.node.getText());
  return ts.isExpressionStatement(level.node) && inside.length > 0 && inside.every(isRelease);
}
