/**
 * Plans the answer `publish-first`, which moves a publish up past the calls of its gap:
 *
 *   await orders.insert(order);
 *   await queue.add('placed', { id });  // moved here
 *   await cache.del(key);               // the gap
 *
 * The publish goes before the first statement with such a call, so that it passes as little as it can. Publishes keep
 * their order. The scope is then planned on the moved code (see ../../planner.ts).
 */
import { ts } from '../../../core/typescript.js';
import { findIn, isInside, isStatementList, statementOf, unwrap, type FunctionNode } from '../../../editing/ast.js';
import { declaredNames, referencedNames } from '../../../editing/scope.js';
import { moveLinesUp, type PlacedStatement } from '../../engine/moved-lines.js';
import { CANNOT_MOVE, type PublishMove } from '../../engine/questions/protection.js';
import { onlyObserves } from '../reading/calls/observing-calls.js';
import { effectsOf } from '../reading/calls/outside-effects.js';
import type { Code } from '../reading/code/code.js';
import {
  describe,
  fileOf,
  isPublish,
  isQuery,
  isUnder,
  levelsOf,
  isInFailurePath,
  type Level,
  type TraceFrame,
  type TraceStep,
} from '../reading/code/steps.js';
import { commonFrameOf } from '../reading/trace/branches.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';
import { findExits } from '../reading/values/exits.js';
import { findSharedValue } from './dependence.js';
import type { Draft } from './draft.js';
import { isWaitingConnect, type Gap } from './gaps.js';
import type { MessageCoverage } from './protection.js';
import { runsHiddenQueries } from '../rules/waits.js';

interface Move {
  readonly draft: Draft;
  readonly frame: TraceFrame;
  /** The statement that moves: a publish, or a declaration that one needs. */
  readonly publish: ts.Statement;
  /** The statement that it goes before. */
  readonly target: ts.Statement;
}

/** Returns the move that closes all gaps of a handler, or a sentence that says why there is none. */
export function planPublishFirst(handler: FunctionNode, gaps: readonly Gap[]): PublishMove | string {
  const found = [...new Set(gaps.map(({ draft }) => draft))].flatMap((draft) =>
    draft.coverage.messages.filter((each) => each.gaps.length > 0).map((each) => findMove(handler, draft, each)),
  );
  const all = found.filter((each) => typeof each !== 'string');
  if (all.length === 0 || all.length < found.length)
    return found.find((each) => typeof each === 'string') ?? CANNOT_MOVE.noCall;
  const sends = withoutRepeats(all);
  const moves = withoutRepeats([...sends, ...sends.flatMap(listDeclarations)]);
  const [objection] = [...sends.map(findOtherWork), ...moves.map((move) => findObjection(move, moves))].filter(
    (each) => each !== null,
  );
  if (objection !== undefined) return objection;
  const edits = [...Map.groupBy(moves, ({ target }) => target)].map(([target, own]) => {
    const publishes = own.map(({ publish }) => publish).toSorted((one, other) => one.pos - other.pos);
    // Without semicolons, a line that begins with a bracket continues the one before.
    if (/^[([`]/.test(target.getText()) && !publishes.every((each) => /[;}]$/.test(each.getText()))) return null;
    return moveLinesUp(fileOf(target), target.getSourceFile().text, toPlaced(target), publishes.map(toPlaced));
  });
  if (!edits.every((each) => each !== null)) return CANNOT_MOVE.sharedLine;
  const passed = moves.flatMap((move) => listPassed(move, moves).map((node) => ({ ...move, node })));
  return {
    edits: edits.flat(),
    publishes: moves.map(({ publish }) => describe(publish)),
    targets: [...new Set(moves.map(({ target }) => describe(target)))],
    passesCacheChange: passed.some(({ draft, ...level }) => changesCache(draft, level)),
  };
}

function withoutRepeats(moves: readonly Move[]): readonly Move[] {
  return moves.filter((move) => moves.find(({ publish }) => publish === move.publish) === move);
}

/** Returns a move for each declaration between the call and the publish that only computes a part of the message. */
function listDeclarations(move: Move): readonly Move[] {
  const needed = new Set(referencedNames(move.publish));
  const found: Move[] = [];
  for (const statement of listPassed(move, []).toReversed()) {
    if (!onlyDeclares(move, statement) || ![...declaredNames(statement)].some((name) => needed.has(name))) continue;
    for (const name of referencedNames(statement)) needed.add(name);
    found.push({ ...move, publish: statement });
  }
  return found;
}

function onlyDeclares({ draft, frame }: Move, node: ts.Node): boolean {
  return ts.isVariableStatement(node) && stepsUnder(draft.state.steps, { frame, node }).length === 0;
}

function toPlaced(statement: ts.Statement): PlacedStatement {
  return { previousEnd: statement.pos, start: statement.getStart(), end: statement.end };
}

function findMove(handler: FunctionNode, draft: Draft, { send, gaps }: MessageCoverage): Move | string {
  const { externals, positionOf } = indexOf(draft.state.steps);
  const calls = externals.all.filter((step) => gaps.includes(step) && !isWaitingConnect(draft, step));
  const [first] = calls;
  // An earlier send is in the way only because it cannot wait across one of those calls.
  const isSend = (gap: Level): boolean => draft.sends.some(({ step }) => isUnder(step, gap) && step !== send.step);
  if (first === undefined || !gaps.every((gap) => isSend(gap) || calls.some((call) => call === gap)))
    return CANNOT_MOVE.noCall;
  const [call, publish] = commonFrameOf(first, send.step) ?? [];
  const apart = CANNOT_MOVE.apart(describe(first.node));
  if (call === undefined || publish === undefined || positionOf(first) > positionOf(send.step)) return apart;
  if (fileOf(call.node) !== fileOf(handler) || !isInside(call.node, handler))
    return CANNOT_MOVE.inside(describe(first.node), describe((levelsOf(send.step).at(-1) ?? publish).node));
  const list = ts.findAncestor(publish.node, (node) => isStatementList(node) && isInside(call.node, node));
  const [target, statement] = [call, publish].map(({ node }) => ts.findAncestor(node, (each) => each.parent === list));
  if (target === undefined || statement === undefined || target.pos >= statement.pos) return apart;
  if (!ts.isStatement(target) || !ts.isStatement(statement)) return apart;
  const inner = calls.find((each) => isUnder(each, { frame: call.frame, node: statement }));
  if (inner !== undefined) return CANNOT_MOVE.inside(describe(inner.node), describe(statement));
  return { draft, frame: call.frame, publish: statement, target };
}

/** Returns the statements that a publish overtakes. */
function listPassed({ publish, target }: Move, moves: readonly Move[]): readonly ts.Statement[] {
  return (statementOf(publish)?.list.statements ?? []).filter(
    (each) => each.pos >= target.pos && each.end <= publish.pos && !moves.some((move) => move.publish === each),
  );
}

function changesRows(step: TraceStep): boolean {
  return isQuery(step) && step.action !== 'read';
}

function findOtherWork(move: Move): string | null {
  const { draft, frame, publish } = move;
  const { code, steps } = draft.state;
  if (ts.isReturnStatement(publish)) return CANNOT_MOVE.returned(describe(publish));
  const stepsOf = (node: ts.Node): readonly TraceStep[] => stepsUnder(steps, { frame, node });
  const readsCache = (step: TraceStep): boolean =>
    step.kind === 'external' && effectsOf(code, step).includes('cache-read');
  const isAlone =
    onlyPublishes(code, publish, (node) => stepsOf(node).some(isPublish) || onlyDeclares(move, node)) &&
    !stepsOf(publish).some((step) => changesRows(step) || readsCache(step));
  return isAlone ? null : CANNOT_MOVE.notAlone(describe(publish));
}

/** A moved publish also passes the late calls. */
function listSteps({ state, allSteps, lateCalls }: Draft): readonly TraceStep[] {
  return lateCalls.length === 0 ? state.steps : allSteps;
}

function findObjection(move: Move, moves: readonly Move[]): string | null {
  const { draft, frame, publish } = move;
  const { code } = draft.state;
  const steps = listSteps(draft);
  const writes = findIn(publish, (node) => code.resolved(node)?.effects.write === true) !== undefined;
  for (const statement of listPassed(move, moves)) {
    const passed = stepsUnder(steps, { frame, node: statement });
    // The answer accepts that the event goes out although an outside call then fails, whoever throws its error.
    const hasCall = passed.some(({ kind }) => kind === 'external');
    const skips = (step: TraceStep): boolean =>
      step.kind === 'throw' && !(hasCall && (step.frame !== frame || isInFailurePath(step)));
    const hasHiddenWrite = findIn(statement, (node) => code.resolved(node)?.effects.write === true) !== undefined;
    const isWork = (step: TraceStep): boolean =>
      step.kind === 'external' ? runsHiddenQueries(draft.state, step) : changesRows(step) || isPublish(step);
    if (hasHiddenWrite || passed.some(isWork)) return CANNOT_MOVE.passesWork(describe(statement));
    if (findExits(frame.fn, [statement]).length > 0 || passed.some(skips))
      return CANNOT_MOVE.passesExit(describe(statement));
    // A read would see what a stored call writes.
    if (writes && passed.some(isQuery)) return CANNOT_MOVE.notAlone(describe(publish));
    const value = findSharedValue(code, statement, publish);
    if (value !== null) return CANNOT_MOVE.depends(describe(statement), value);
  }
  return null;
}

/** True for a publish, and for an `if`, a loop or a `try` with nothing in it but publishes and log lines. */
function onlyPublishes(code: Code, node: ts.Node | undefined, publishes: (node: ts.Node) => boolean): boolean {
  const all = (...nodes: readonly (ts.Node | undefined)[]): boolean =>
    nodes.every((each) => onlyPublishes(code, each, publishes));
  if (node === undefined) return true;
  if (ts.isBlock(node)) return all(...node.statements);
  if (ts.isIfStatement(node)) return all(node.thenStatement, node.elseStatement);
  if (ts.isIterationStatement(node, false)) return all(node.statement);
  if (ts.isTryStatement(node)) return all(node.tryBlock, node.catchClause?.block, node.finallyBlock);
  if (ts.isVariableStatement(node)) return publishes(node);
  if (!ts.isExpressionStatement(node)) return false;
  const call = unwrap(node.expression);
  return publishes(node) || (ts.isCallExpression(call) && onlyObserves(code, call));
}

/** True if a statement clears or fills a cache, by its client or by its name. */
function changesCache(draft: Draft, level: Level): boolean {
  const { code } = draft.state;
  const calls = stepsUnder(listSteps(draft), level).filter((step) => step.kind === 'external');
  return calls.some(
    (step) =>
      effectsOf(code, step).some((effect) => effect === 'cache-clear' || effect === 'cache-write') ||
      [level.node, step.node].some((node) => /cache|invalidate|evict/i.test(node.getText())),
  );
}
