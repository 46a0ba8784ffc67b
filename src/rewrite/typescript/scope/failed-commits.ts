/**
 * Finds code that handles the error of a write, and would not get that of its commit:
 *
 *   try { await orders.insert(order); } catch { return channel.nack(message); }
 *   await queue.add('placed', { id });  // the commit fails here, and nobody gives the message back
 *
 * A scope throws the error of a failed commit at its end, so only a `catch` around the whole scope handles it.
 */
import { ts } from '../../../core/typescript.js';
import { findIn, isFunctionNode, unwrap } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import type { Code } from '../reading/code/code.js';
import { isInFailurePath, isQuery, isUnder, levelsOf, type Level, type QueryStep } from '../reading/code/steps.js';
import { alwaysFails, hasExit } from '../reading/code/uses.js';
import type { ScopeState } from '../writing/edits/scope-edits.js';
import { assignedBy } from '../rules/changed-values.js';
import { flowOf } from '../reading/trace/flow.js';
import { indexOf, stepsUnder } from '../reading/trace/step-index.js';
import { calleeFunctions, endsOf } from '../reading/values/origins.js';
import { catchesAround, findErrorName, statementsOf, type Catch } from '../rules/catches.js';
import { classifyCall, findCleanUp, type Hold } from './holds.js';
import { isInSeparateScope } from '../sending/inner-scopes.js';
import { listCalls } from '../rules/waits.js';
import { isPlainFailure } from './wrapped-errors.js';

/** Returns a held write whose failed commit would miss the handling that its own error gets. */
export function findHandledWrite({ state, writes }: Pick<Hold, 'state' | 'writes'>): QueryStep | undefined {
  const commits = indexOf(state.steps).controls.all.filter(({ action }) => action === 'commit');
  // In a transaction of the code's own, a failed commit is the error of the call that ends it.
  const listEnds = (write: QueryStep): readonly Level[] => {
    const levels = levelsOf(write);
    const at = levels.findLastIndex(({ frame }) => frame.kind === 'transaction');
    if (at >= 0) return levels.slice(at + 1, at + 2);
    return /^(?:handle|session)$/.test(write.enlistment) && commits.length > 0 ? commits : [write];
  };
  return writes.find(
    (write) =>
      !isInFailurePath(write) &&
      !isInSeparateScope(state.code, write) &&
      listEnds(write).some((end) => isHandled(state, end)),
  );
}

function isHandled(state: ScopeState, write: Level): boolean {
  const isInScope = ({ frame, node }: Level): boolean => frame.chain === undefined || node.end <= frame.chain.end;
  const catches = catchesAround(write).filter(isInScope);
  const others = flowOf(write, true).swallowers.filter(({ node }) => !catches.some((each) => each.node === node));
  // A write in a `finally` would get the commit's error, and not run.
  const hasCleanUp = indexOf(state.steps).writes.all.some(
    (each) => isInFailurePath(each) && findCleanUp(each, [write]) !== undefined,
  );
  return hasCleanUp || others.some(isInScope) || catches.some((handler) => !onlyFails(state, handler));
}

/** True if a `catch` answers an error that it does not expect with nothing but a log, a rollback and a `throw`. */
function onlyFails(state: ScopeState, handler: Catch): boolean {
  const name = findErrorName(handler) ?? '';
  const pending = [...statementsOf(handler)];
  for (let node = pending.shift(); node !== undefined; node = pending.shift()) {
    const outcome = ts.isIfStatement(node) ? testUnexpectedError(state.code, node.expression, name) : null;
    if (ts.isBlock(node)) pending.unshift(...node.statements);
    else if (ts.isIfStatement(node) && outcome !== null)
      pending.unshift(...[(outcome ? node.thenStatement : node.elseStatement) ?? []].flat());
    else if (hasEffect(state, { frame: handler.frame, node }, handler) || translatesError(state, node)) return false;
    else if (throws(state, node)) return true;
    else if (hasExit(node)) return false;
  }
  return false;
}

/** What the errors of a statement are told by. The commit has none of these, since the scope checks constraints at the write. */
const STATEMENT_ERROR =
  /unique|dup|conflict|constraint|foreign|validat|not_?found|\b(?:2[23][\dP]\d{2}|P20[012]\d|E?11000|1062)\b/i;

/** Returns what a condition such as `error.code === '23505'` gives for a failed commit, or null if that is unknown. */
function testUnexpectedError(code: Code, condition: ts.Expression, name: string): boolean | null {
  if (ts.isParenthesizedExpression(condition)) return testUnexpectedError(code, condition.expression, name);
  if (ts.isPrefixUnaryExpression(condition)) {
    const inner = testUnexpectedError(code, condition.operand, name);
    return inner === null ? null : !inner;
  }
  const operator = ts.isBinaryExpression(condition) ? condition.operatorToken.getText() : '';
  if (ts.isBinaryExpression(condition) && (operator === '&&' || operator === '||')) {
    const sides = [condition.left, condition.right].map((side) => testUnexpectedError(code, side, name));
    const deciding = operator === '||';
    if (sides.includes(deciding)) return deciding;
    return sides.includes(null) ? null : !deciding;
  }
  const constants = ts.isBinaryExpression(condition)
    ? endsOf(code, condition.right).filter(ts.isLiteralExpression)
    : [];
  const text = [condition, ...constants].map((each) => each.getText()).join(' ');
  return name !== '' && text.includes(name) && STATEMENT_ERROR.test(text) ? operator.startsWith('!') : null;
}

/** True for `toAppError(error)`, if that function translates only the errors of a statement, and returns any other. */
function passesOtherErrors(code: Code, call: ts.Node): boolean {
  const [fn, other] = calleeFunctions(code, call).filter(isFunctionNode);
  const [given] = ts.isCallExpression(call) ? call.arguments : [];
  const name = fn?.parameters[0]?.name.getText();
  if (fn?.body === undefined || other !== undefined || name === undefined || !ts.isBlock(fn.body)) return false;
  if (
    given === undefined ||
    !ts.isIdentifier(unwrap(given)) ||
    findVariable(given, unwrap(given).getText())?.initializer
  )
    return false;
  const isSkipped = (node: ts.Statement): boolean =>
    ts.isIfStatement(node) &&
    node.elseStatement === undefined &&
    testUnexpectedError(code, node.expression, name) === false;
  const next = fn.body.statements.find((each) => !isSkipped(each));
  return (
    next !== undefined &&
    ts.isReturnStatement(next) &&
    next.expression !== undefined &&
    unwrap(next.expression).getText() === name
  );
}

function hasEffect(state: ScopeState, { node }: Level, handler: Catch): boolean {
  const isHere = (step: Level): boolean =>
    levelsOf(step).some(
      ({ frame }) => frame.fn.getSourceFile() === node.getSourceFile() && isUnder(step, { frame, node }),
    );
  const changesField = (each: ts.Node): boolean => assignedBy(each)?.getText().includes('.') === true;
  return (
    findIn(node, changesField) !== undefined ||
    stepsUnder(state.steps, handler)
      .filter(isHere)
      .some((step) => {
        if (step.kind === 'external') return listCalls(step).some((call) => classifyCall(state, call) !== null);
        return step.kind === 'publish' || (isQuery(step) && step.action === 'write');
      })
  );
}

/** True for `throw new RetryLater(error)`. A caller or a library may act on that class, and not on the commit's own error. */
function translatesError({ code, region }: ScopeState, root: ts.Node): boolean {
  const isTranslation = (node: ts.Node): boolean => {
    const isRejection = ts.isCallExpression(node) && node.expression.getText() === 'Promise.reject';
    const [given] = isRejection ? node.arguments : ts.isThrowStatement(node) ? [node.expression] : [];
    if (given === undefined) return false;
    const error = unwrap(given);
    if (ts.isIdentifier(error)) return findVariable(error, error.text)?.initializer !== undefined;
    return !passesOtherErrors(code, error) && !isPlainFailure(code, error, region.statements[0] ?? region.fn);
  };
  return [root, ...listCalled(code, root)].some((each) => findIn(each, isTranslation) !== undefined);
}

function listCalled(code: Code, node: ts.Node): readonly ts.Node[] {
  const call = ts.isExpressionStatement(node) || ts.isReturnStatement(node) ? node.expression : node;
  return call === undefined ? [] : calleeFunctions(code, call);
}

/** True for a `throw`, and for a call of a function that always throws. */
function throws({ code }: ScopeState, node: ts.Node): boolean {
  if (ts.isStatement(node) ? alwaysFails(node) : node.getText().startsWith('Promise.reject(')) return true;
  const callees = listCalled(code, node);
  return (
    callees.length > 0 &&
    callees.every((fn) => isFunctionNode(fn) && fn.body !== undefined && ts.isBlock(fn.body) && alwaysFails(fn.body))
  );
}
