/**
 * Tells which code may run in a transaction after its write, or between its commit and `send`: code that nobody can
 * observe, and that cannot fail. All tests go by syntax, and answer "no" when in doubt.
 */
import { ts } from '../../../core/typescript.js';
import {
  callsIn,
  enclosingFunction,
  findIn,
  isAssignment,
  isFunctionNode,
  isInside,
  unwrap,
} from '../../../editing/ast.js';
import { assignedTo } from '../../../editing/outline.js';
import { assignedNames, findVariable, identifiersIn } from '../../../editing/scope.js';
import { isJavaScript } from '../../engine/languages.js';
import { refuse } from '../../engine/refusal.js';
import { onlyObserves } from '../reading/calls/observing-calls.js';
import { isCallOnLocalValue } from '../reading/calls/outside-effects.js';
import { findChain } from '../reading/code/chains.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { describe, fileOf, isUnder, type Level, type TraceStep } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { isNarrowable, keepsItsType, losesNarrowing } from '../reading/region/narrowing.js';
import { stepsUnder } from '../reading/trace/step-index.js';
import { calleeFunctions } from '../reading/values/origins.js';
import { changedBy } from '../rules/changed-values.js';
import type { FormState } from './sites.js';

const SAFE_FUNCTIONS =
  /^(?:String|Number|Boolean|Date|Date\.now|JSON\.stringify|Array\.isArray|(?:crypto\.)?randomUUID)$/;
const SAFE_METHODS = /^(?:toString|toISOString|getTime|join|includes)$/;
const NEW_HASH = /^(?:crypto\s*\.)?createH(?:ash|mac)\(/;
const MAX_FUNCTIONS = 50;

/** True for a step that only validates or computes. */
export function isComputation({ code }: FormState, step: TraceStep): boolean {
  if (step.kind === 'throw') return true;
  return step.kind === 'external' && useOf(step.node).kind !== 'awaited' && isCallOnLocalValue(code, step);
}

/** Like `changedBy`, but a write and a publish change no value, whatever their names. */
function findChanged(code: Code, node: ts.Node): ts.Node | null {
  const effects = ts.isCallExpression(node) ? code.resolved(node)?.effects : undefined;
  const target = effects?.write === true || effects?.publish === true ? null : changedBy(node);
  return target !== null && NEW_HASH.test(target.getText()) ? null : target;
}

/** True if a node computes a value at once, and changes no variable. It may throw. */
export function isPure(state: FormState, level: Level): boolean {
  const hasEffect = (node: ts.Node): boolean => ts.isAwaitExpression(node) || findChanged(state.code, node) !== null;
  return (
    findIn(level.node, hasEffect) === undefined &&
    stepsUnder(state.steps, level).every((step) => isComputation(state, step)) &&
    !state.unclear.some((call) => isUnder(call, level))
  );
}

export function isLogStatement(state: FormState, level: Level): boolean {
  const { node } = level;
  if (!ts.isExpressionStatement(node) || !ts.isCallExpression(node.expression)) return false;
  return onlyObserves(state.code, node.expression) && isPure(state, level);
}

/** Returns a node by which code, or a function that it calls, changes a value that outlives its call. */
export function findLastingChange(code: Code, root: ts.Node): ts.Node | undefined {
  const roots = new Set([root]);
  for (const each of roots) {
    const change = findIn(each, (node) => {
      const target = hasMisleadingName(code, node) ? null : findChanged(code, node);
      return target !== null && outlives(target, each) && !isMadeOnce(node, target);
    });
    if (change !== undefined && !ts.isConstructorDeclaration(each)) return change;
    const calls = callsIn(each).filter((call) => !onlyObserves(code, call) && code.generatedName(call) === null);
    if (roots.size < MAX_FUNCTIONS)
      for (const fn of calls.flatMap((call) => calleeFunctions(code, call))) roots.add(fn);
  }
  return undefined;
}

/** True for the `update` and `set` of a query builder, and for a function of the project, whose body tells more. */
function hasMisleadingName(code: Code, node: ts.Node): boolean {
  if (!ts.isCallExpression(node)) return false;
  const orm = /^(?:update|set\w*|delete)$/.test(methodOf(node)) ? findChain(code, node)?.orm : undefined;
  const isOfBuilder = orm !== undefined && orm.hasActiveModels !== true;
  return isOfBuilder || calleeFunctions(code, node).length > 0;
}

/** False for a local of `root`, a new object, and a parameter that is only replaced, or was replaced by a copy. */
function outlives(target: ts.Node, root: ts.Node): boolean {
  if (ts.isObjectLiteralExpression(target)) return false;
  const variable = findVariable(target, /^[\w$]*/.exec(target.getText())?.[0] ?? '');
  if (variable === null || !isInside(variable, root)) return true;
  if (!ts.isParameter(variable)) return false;
  if (ts.isIdentifier(target)) return !isAssignment(target.parent);
  const name = variable.name.getText();
  const isOwnProperty =
    (ts.isPropertyAccessExpression(target) || ts.isElementAccessExpression(target)) &&
    target.expression.getText() === name;
  const [copy, ...later] = assignedTo(variable.parent, name);
  const isCopied =
    copy !== undefined &&
    copy.end <= target.pos &&
    copy.parent.parent.parent.parent === variable.parent &&
    /^(?:Object\.assign\(\s*)?\{/.test(copy.getText());
  return !isOwnProperty || !isCopied || later.length > 0;
}

/** True for the assignment in `if (!queue) queue = new Queue(…)`, which a second attempt skips. */
function isMadeOnce(change: ts.Node, target: ts.Node): boolean {
  if (!ts.isBinaryExpression(change) || !ts.isNewExpression(change.right)) return false;
  if (/^(?:\?\?|\|\|)=$/.test(change.operatorToken.getText())) return true;
  const test = ts.findAncestor(change, ts.isIfStatement);
  return test?.expression.getText() === `!${target.getText()}` && isInside(change, test.thenStatement);
}

/** Returns a call in `within` that runs after a level's node, and that may throw. */
export function findCallAfter(code: Code, { node }: Level, within: ts.Node): ts.Node | undefined {
  const isReturned = useOf(node).kind === 'returned' || ts.isReturnStatement(useOf(node).node.parent);
  return findIn(within, (each) => {
    if (!ts.isCallOrNewExpression(each) || each === node || !failsItself(code, each, [])) return false;
    if (isInside(node, each)) return !isInside(node, each.expression);
    const isOtherBranch = ts.findAncestor(
      node,
      (around) => ts.isIfStatement(around) && isInside(each, around.elseStatement),
    );
    return (
      each.pos >= node.end && !isReturned && isOtherBranch === undefined && !ts.findAncestor(each, ts.isCatchClause)
    );
  });
}

/** Refuses code that TypeScript would reject in a callback, where a type is no longer narrowed. `declared` are new there. */
export function checkNarrowing(code: Code, nodes: readonly ts.Node[], declared: readonly string[]): void {
  const isWidened = (name: ts.Identifier): boolean => {
    const variable = findVariable(name, name.text);
    const fn = variable && enclosingFunction(variable);
    if (variable === null || fn === null || !ts.isVariableDeclaration(variable) || declared.includes(name.text))
      return false;
    return (
      assignedNames(fn).has(name.text) &&
      isNarrowable(variable) &&
      !keepsItsType(code, variable) &&
      !hasPlainType(variable)
    );
  };
  const node = nodes
    .filter((each) => !isJavaScript(fileOf(each)))
    .find((each) => losesNarrowing(code, each) || identifiersIn(each).some(isWidened));
  if (node !== undefined)
    refuse('type-errors', `${describe(node)} may lose a narrowed type in a callback. Keep that value in a constant.`);
}

function hasPlainType({ type }: ts.VariableDeclaration): boolean {
  return type !== undefined && !/\||^unknown$/.test(type.getText());
}

/** True for a condition that has the same value before and after a commit: it reads only locals and constants. */
export function isStable(condition: ts.Expression): boolean {
  const isLocal = (name: ts.Identifier): boolean => {
    const variable = findVariable(name, name.text);
    return variable !== null && enclosingFunction(variable) !== null;
  };
  const mayVary = (node: ts.Node): boolean => ts.isCallOrNewExpression(node) || node.kind === ts.SyntaxKind.ThisKeyword;
  return (
    findIn(condition, mayVary) === undefined &&
    identifiersIn(condition).every((name) => isLocal(name) || /^(?:undefined$|[A-Z])/.test(name.text))
  );
}

/** `results` are the variables with the result of a write that is known to be there. */
export function canThrow(code: Code, node: ts.Node, results: readonly string[]): boolean {
  const mayFail = (each: ts.Node): boolean => {
    if (isFunctionNode(each) || ts.isTypeNode(each)) return false;
    if (failsItself(code, each, results)) return true;
    return each.forEachChild(mayFail) === true;
  };
  return mayFail(node);
}

function failsItself(code: Code, node: ts.Node, results: readonly string[]): boolean {
  if (ts.isPropertyAccessExpression(node) || ts.isElementAccessExpression(node))
    return node.questionDotToken === undefined && !isPresent(node.expression, results);
  if (ts.isSpreadElement(node)) return !isPresent(node.expression, results);
  if (ts.isVariableDeclaration(node))
    return !ts.isIdentifier(node.name) && (node.initializer === undefined || !isPresent(node.initializer, results));
  if (ts.isBindingElement(node)) return !ts.isIdentifier(node.name);
  if (ts.isBinaryExpression(node)) return isAssignment(node) || node.operatorToken.kind === ts.SyntaxKind.InKeyword;
  if (!ts.isCallOrNewExpression(node)) return ts.isAwaitExpression(node) || ts.isTaggedTemplateExpression(node);
  const callee = node.expression;
  if (SAFE_FUNCTIONS.test(callee.getText()) || (ts.isCallExpression(node) && onlyObserves(code, node))) return false;
  return !ts.isPropertyAccessExpression(callee) || !SAFE_METHODS.test(callee.name.text);
}

/** True if a value is neither null nor undefined. */
export function isPresent(written: ts.Expression, results: readonly string[]): boolean {
  const node = unwrap(written);
  if (ts.isNewExpression(node) || ts.isObjectLiteralExpression(node) || ts.isArrayLiteralExpression(node)) return true;
  const path = node.getText();
  const [root = ''] = /^[\w$]*/.exec(path) ?? [];
  if (/^this(?:\.[\w$]+)?$/.test(path)) return true;
  if (results.includes(root) && /^(?:\.rows)?(?:\[0\])?(?:\._?id)?$/.test(path.slice(root.length))) return true;
  const variable = findVariable(node, root);
  const isOfModule = root !== 'this' && (variable === null || enclosingFunction(variable) === null);
  if (isOfModule) return /^[\w$]+(?:\.[\w$]+)?$/.test(path);
  if (variable !== null && path === root && isDeclaredPresent(variable, results)) return true;
  return isCheckedBefore(node);
}

function isDeclaredPresent(
  variable: NonNullable<ReturnType<typeof findVariable>>,
  results: readonly string[],
): boolean {
  if (ts.isParameter(variable)) {
    const type = variable.questionToken === undefined ? variable.type?.getText() : undefined;
    return type !== undefined && !/^(?:any|unknown)$|\b(?:null|undefined)$/.test(type);
  }
  const isConstant = ts.isVariableDeclaration(variable) && (variable.parent.flags & ts.NodeFlags.Const) !== 0;
  return isConstant && variable.initializer !== undefined && isPresent(variable.initializer, results);
}

/** True if each run has read a property of the value before, or has tested it. */
function isCheckedBefore(value: ts.Expression): boolean {
  const path = value.getText();
  const fn = enclosingFunction(value);
  const isRead = (node: ts.Node): boolean => {
    const isAccess = ts.isPropertyAccessExpression(node) || ts.isElementAccessExpression(node);
    return isAccess && node.questionDotToken === undefined && node.expression.getText() === path;
  };
  const reads = (node: ts.Node): boolean => {
    if (isFunctionNode(node)) return false;
    if (ts.isIfStatement(node)) return node.expression.getText() === `!${path}` || reads(node.expression);
    if (ts.isConditionalExpression(node)) return reads(node.condition);
    if (ts.isBinaryExpression(node) && /^(?:&&|\|\||\?\?)$/.test(node.operatorToken.getText())) return reads(node.left);
    return isRead(node) || node.forEachChild(reads) === true;
  };
  for (let node: ts.Node = value; node !== fn && !ts.isSourceFile(node); node = node.parent) {
    const { parent, pos } = node;
    if (ts.isBlock(parent) && parent.statements.some((each) => each.end <= pos && reads(each))) return true;
    if (ts.isIfStatement(parent) && parent.thenStatement === node && parent.expression.getText() === path) return true;
    if (ts.isBinaryExpression(parent) && parent.right === node) {
      const test = `${parent.left.getText()} ${parent.operatorToken.getText()}`;
      if (test === `${path} &&` || test === `!${path} ||`) return true;
    }
  }
  return false;
}
