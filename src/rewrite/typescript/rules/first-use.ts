/**
 * Recognises the set-up of a publisher's client that runs only on first use:
 *
 *   if (!this.isReady) await this.init();   // `init` makes the client, and sets `isReady`
 *   await this.queue.add('placed', { id });
 *
 * That is part of the send, and no outside call: it does not depend on the write, and later requests skip it. If it
 * does wait, the runtime commits.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isFunctionNode, unwrap, walk } from '../../../editing/ast.js';
import { assignmentsOf } from '../../../editing/outline.js';
import { findVariable } from '../../../editing/scope.js';
import { effectsOf, findPackage } from '../reading/calls/outside-effects.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import {
  isUnder,
  levelsOf,
  type ExternalStep,
  type Level,
  type PublishStep,
  type TraceStep,
} from '../reading/code/steps.js';
import { indexOf } from '../reading/trace/step-index.js';
import { listGuards, toPresence, type Guard } from '../reading/values/guards.js';
import { calleeFunctions } from '../reading/values/origins.js';

/** How many calls deep the code of a set-up is read. */
const MAX_DEPTH = 3;

/** Code that runs only while a flag is unset, and sets it. */
interface SetUp {
  /** The source of the flag, such as `this.isReady`. */
  readonly flag: string;
  /** The guarded code, and the project's functions that it calls. */
  readonly roots: readonly ts.Node[];
}

/** True if a step runs only on first use, in code that makes the client of a publish. */
export function isFirstUse(code: Code, steps: readonly TraceStep[], step: ExternalStep): boolean {
  if (step.role !== 'other' && step.role !== 'broker') return false;
  // A request, a mail or a payment is observable, however rarely it is made.
  if (!effectsOf(code, step).every((each) => each === 'unknown' || each === 'read')) return false;
  const publishes = indexOf(steps).publishes.all;
  const makesClient = (setUp: SetUp): boolean => publishes.some((publish) => usesPackageOf(code, setUp, publish));
  const isGuarded = (node: ts.Node): boolean => findSetUps(code, node).some(makesClient);
  const leadsToPublish = (level: Level): boolean => publishes.some((each) => isUnder(each, level));
  const isOnce = (call: ExternalStep): boolean =>
    levelsOf(call).some((level) => isGuarded(level.node) && !leadsToPublish(level)) ||
    findAwaitedSetUps(code, call.node).some(makesClient);
  return (step.merged ?? [step]).every(isOnce);
}

/** Returns the set-ups whose promise a node is, as `this.starting` is after `this.starting ??= this.start()`. */
function findAwaitedSetUps(code: Code, node: ts.Node): readonly SetUp[] {
  const fn = enclosingFunction(node);
  if (fn === null || ts.isCallExpression(node)) return [];
  return assignmentsOf(fn)
    .filter(({ left }) => left.getText() === node.getText())
    .flatMap(({ right }) => findSetUps(code, right))
    .filter(({ flag }) => flag === node.getText());
}

/** Returns the set-ups that a node is a part of, within its function. */
const findSetUps = oncePerView((code, node: ts.Node): readonly SetUp[] =>
  listGuards(node).flatMap((guard) => {
    const { test, holds } = toPresence(guard);
    const flag = holds ? null : findFlag(test);
    if (flag === null) return [];
    const roots = withCallees(code, listGuarded(node, guard));
    return setsForGood(roots, flag) ? { flag, roots } : [];
  }),
);

/** Returns the state that a test reads, if it outlasts the request: a field, a module's variable, or a map in one. */
function findFlag(test: ts.Expression): string | null {
  const isLookup = ts.isCallExpression(test) && /^(?:has|get)$/.test(methodOf(test));
  const value = ts.isIdentifier(test) ? findLookup(test) : null;
  if (value !== null) return findFlag(value);
  let state = test;
  if (isLookup && ts.isPropertyAccessExpression(test.expression)) state = test.expression.expression;
  if (ts.isElementAccessExpression(test)) state = test.expression;
  const text = state.getText();
  const root = /^([\w$]+)(?:\.[\w$#]+)*$/.exec(text)?.[1];
  if (root === undefined) return null;
  const variable = findVariable(test, root);
  return variable === null || enclosingFunction(variable) === null ? text : null;
}

/** For the local `queue` of `let queue = this.queues.get(name)`, returns that lookup. */
function findLookup(name: ts.Identifier): ts.Expression | null {
  const variable = findVariable(name, name.text);
  if (variable === null || !ts.isVariableDeclaration(variable) || enclosingFunction(variable) === null) return null;
  const value = variable.initializer === undefined ? null : unwrap(variable.initializer);
  return value === null || ts.isIdentifier(value) ? null : value;
}

/** Returns all code that has a guard of `node`: a branch, an operand with its assignment, or what follows an early exit. */
function listGuarded(node: ts.Node, { test }: Guard): readonly ts.Node[] {
  const hasGuard = (each: ts.Node): boolean => listGuards(each).some((guard) => guard.test === test);
  const top = ts.findAncestor(node, (each) => !hasGuard(each.parent)) ?? node;
  if (ts.isBlock(top.parent)) return top.parent.statements.filter(hasGuard);
  return [ts.isBinaryExpression(top.parent) ? top.parent : top];
}

function withCallees(code: Code, roots: readonly ts.Node[]): readonly ts.Node[] {
  const all = new Set(roots);
  for (let depth = 0; depth < MAX_DEPTH; depth += 1)
    for (const call of [...all].flatMap(listCalls)) for (const fn of calleeFunctions(code, call)) all.add(fn);
  return [...all];
}

/** Returns the calls and `new` expressions in a node, including those in its callbacks. */
function listCalls(root: ts.Node): readonly (ts.CallExpression | ts.NewExpression)[] {
  const calls = ts.isCallOrNewExpression(root) ? [root] : [];
  walk(root, (node) => void (ts.isCallOrNewExpression(node) && calls.push(node)));
  return calls;
}

/** True if code sets a flag and does not clear it, as it would a lock. It may clear it after an error, or in a listener. */
function setsForGood(roots: readonly ts.Node[], flag: string): boolean {
  const name = flag.replace(/^[\w$]+\./, '');
  const isFlag = (target: string): boolean => target === flag || target.replace(/^(?:this|[A-Z]\w*)\./, '') === name;
  const isCleared = ({ right }: ts.BinaryExpression): boolean => /^(?:false|null|undefined)$/.test(right.getText());
  const isLater = (node: ts.Node): boolean =>
    ts.isCatchClause(node) ||
    (isFunctionNode(node) && ts.isCallExpression(node.parent) && /^(?:on|once|catch)$/.test(methodOf(node.parent)));
  const assignments = roots.flatMap(assignmentsOf).filter(({ left }) => isFlag(left.getText().replace(/\[.*\]$/s, '')));
  const onMap = (method: string): readonly ts.Node[] =>
    roots.flatMap(listCalls).filter(({ expression }) => expression.getText() === `${flag}.${method}`);
  const clears = [...assignments.filter(isCleared), ...onMap('delete')];
  const sets = [...assignments.filter((each) => !isCleared(each)), ...onMap('set')];
  return sets.length > 0 && clears.every((each) => ts.findAncestor(each, isLater) !== undefined);
}

/** True if a set-up calls the package of a publish, or assigns the client itself. */
function usesPackageOf(code: Code, setUp: SetUp, { call, client }: PublishStep): boolean {
  const { calls, assigned, packages } = readSetUp(code, setUp);
  if (calls.has(call)) return false;
  const name = findPackage(code, call);
  return assigned.has(client.getText()) || (name !== undefined && packages.has(name));
}

const readSetUp = oncePerView((code, { roots }: SetUp) => {
  const calls = roots.flatMap(listCalls);
  return {
    calls: new Set(calls),
    assigned: new Set(roots.flatMap(assignmentsOf).map(({ left }) => left.getText())),
    packages: new Set(calls.map((call) => findPackage(code, call))),
  };
});
