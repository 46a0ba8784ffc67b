/**
 * Finds the functions that a service registers as ORM hooks, such as `@AfterInsert()`, `Order.afterCreate(fn)` or
 * `schema.pre('save', fn)`.
 *
 * A hook runs without a call in the source, so the tracer does not see it, and yet it runs inside the transaction of a
 * scope (`withOutbox` or `withInbox`). Hooks are found by name, with a pattern for each ORM.
 */
import type { OrmFacts } from '../../../adapters/orm-facts.js';
import { factsOf } from '../../../adapters/orms.js';
import { oncePerObject, oncePerPair } from '../../../core/memo.js';
import { ts } from '../../../core/typescript.js';
import { decoratorNames, isAssignment, isFunctionNode, walk, type FunctionNode } from '../../../editing/ast.js';
import { findVariable } from '../../../editing/scope.js';
import { Verdict } from '../../engine/verdict.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { findInSources, oncePerService, sourcesWith, type Source } from '../reading/code/sources.js';
import type { TraceStep } from '../reading/code/steps.js';
import { useOf } from '../reading/code/uses.js';
import { Tracer } from '../reading/trace/tracer.js';
import { makersOf } from '../reading/values/makers.js';
import { calleeFunctions, endsOf, packageExportOf } from '../reading/values/origins.js';
import type { PlanState } from './plan-state.js';

/** Signs of hooks that name no model: a subscriber, a middleware of Prisma, a plugin of Mongoose, a global hook of Sequelize. */
const FOR_ANY_MODEL =
  /Subscriber|\$use|\$allOperations|[(=]\s*schema\s*(?:[:,)]|=>)|\bsequelize\.(?:addHook|after|before)/;

const isForAnyModel = oncePerObject(({ text }: Source) => FOR_ANY_MODEL.test(text));
const mentions = oncePerPair(({ text }: Source, target: string) => text.toLowerCase().includes(target));

/** Returns the entity hooks that the writes of a region may run. */
export function findHooks({ code, findings, kind }: PlanState, { hooks }: OrmFacts): readonly FunctionNode[] {
  if (hooks === undefined) return [];
  const targets = findings.flatMap(({ writes }) => writes.map(({ target }) => target?.toLowerCase() ?? ''));
  const mayConcern = (source: Source): boolean =>
    kind === 'subscriber' || isForAnyModel(source) || targets.some((target) => mentions(source, target));
  return listHooks(code, hooks, mayConcern);
}

/** Returns the functions that are registered under these names, in the files that pass a test. */
export function listHooks(
  code: Code,
  hooks: RegExp,
  mayConcern: (source: Source) => boolean = () => true,
): readonly FunctionNode[] {
  return listRegistrations(code, hooks, mayConcern).flatMap((node) => resolveHook(code, node));
}

/** Returns the places at which hooks are registered: each is a function, or an expression that gives one. */
export function listRegistrations(
  code: Code,
  hooks: RegExp,
  mayConcern: (source: Source) => boolean = () => true,
): readonly (FunctionNode | ts.Expression)[] {
  return sourcesWithHooks(code, hooks)
    .filter(mayConcern)
    .flatMap(({ file }) => {
      const source = code.project.source(file);
      if (source === null) return [];
      return hooksIn(source, hooks);
    });
}

/** The names under which a function is registered elsewhere, as in `Order.afterCreate(forget)`. */
const referenceNames = new WeakMap<FunctionNode, readonly string[]>();

/** Returns the functions of a registration. None if they are not in the project. */
export function resolveHook(code: Code, node: FunctionNode | ts.Expression): readonly FunctionNode[] {
  if (isFunctionNode(node)) return [node];
  const values = ts.isCallExpression(node)
    ? makersOf(code, { node, frame: null }).map((each): ts.Node => each.node)
    : endsOf(code, node);
  const functions = values.filter(isFunctionNode);
  for (const fn of functions) referenceNames.set(fn, [...new Set([...hookNames(fn), ...namesAt(node)])]);
  return functions;
}

/** True for what may give a hook: the last argument, or the value of a property, as in `{ afterCreate: [forget] }`. */
function isPassedReference(node: ts.Node): node is ts.Expression {
  if (!ts.isIdentifier(node) && !ts.isPropertyAccessExpression(node) && !ts.isCallExpression(node)) return false;
  const value = withList(node);
  const { parent } = value;
  if (ts.isCallExpression(parent)) return parent.arguments.at(-1) === value;
  return ts.isShorthandPropertyAssignment(parent) || (ts.isPropertyAssignment(parent) && parent.initializer === value);
}

function withList(node: ts.Node): ts.Node {
  return ts.isArrayLiteralExpression(node.parent) ? node.parent : node;
}

const hooksIn = oncePerPair((source: ts.SourceFile, names: RegExp): readonly (FunctionNode | ts.Expression)[] => {
  const found: (FunctionNode | ts.Expression)[] = [];
  walk(source, (node) => {
    if (!isFunctionNode(node) && !isPassedReference(node)) return;
    if (namesAt(node).some((name) => names.test(name))) found.push(node);
  });
  return found;
});

export function isCommitHook(node: ts.Node): boolean {
  return ts.isCallExpression(node) && methodOf(node) === 'afterCommit';
}

/** Finds the service's after-commit hooks, such as `runOnTransactionCommit`. Omits Sequelize's `afterCommit`, which our runtime defers. */
export const findCommitHooks = oncePerService((code, _: null) => {
  const names = /\b(?:afterTransactionCommit|runOnTransaction(?:Commit|Complete)|executionPromise)\b/;
  return findInSources(code, names, ts.isIdentifier).filter(
    (name) => names.test(name.text) && registersHook(code, name),
  );
});

/** False for a name that is only imported, declared in a type, or tested for. */
function registersHook(code: Code, name: ts.Identifier): boolean {
  const { parent } = name;
  if (ts.isImportSpecifier(parent) || ts.isBindingElement(parent)) return false;
  if (ts.findAncestor(name, (node) => ts.isTypeElement(node) || ts.isTypeNode(node)) !== undefined) return false;
  if (isOwnName(code, name)) return false;
  if (name.text !== 'executionPromise') return true;
  const { kind, node, isStarted } = useOf(ts.isPropertyAccessExpression(parent) ? parent : name);
  return isStarted || kind !== 'value' || !isTested(node);
}

/** True if a name belongs to the service's own code, and so not to the library that has a hook of that name. */
function isOwnName(code: Code, name: ts.Identifier): boolean {
  const { parent } = name;
  const isMember = ts.isObjectLiteralElementLike(parent) || ts.isClassElement(parent);
  // TypeORM and MikroORM call this method of a subscriber by its name.
  const { hasSubscribers = false } = factsOf(code.context.service.orm);
  if (isMember && parent.name === name) return !hasSubscribers || name.text !== 'afterTransactionCommit';
  const isDeclared = ts.isVariableDeclaration(parent) || ts.isParameter(parent) || ts.isFunctionDeclaration(parent);
  if (isDeclared && parent.name === name) return true;
  const reference = ts.isPropertyAccessExpression(parent) && parent.name === name ? parent : name;
  const call = reference.parent;
  if (ts.isCallExpression(call) && call.expression === reference) {
    // A function of the service that takes a callback may keep it until the commit, as the library's does.
    const takesCallback = call.arguments.some((each) => endsOf(code, each).some(isFunctionNode));
    return calleeFunctions(code, call).length > 0 && !takesCallback;
  }
  if (reference !== name) return false;
  const variable = findVariable(name, name.text);
  return variable === null ? packageExportOf(code, name) === null : !ts.isBindingElement(variable);
}

function isTested({ parent }: ts.Node): boolean {
  if (ts.isCallExpression(parent)) return parent.expression.getText() === 'Boolean';
  if (ts.isBinaryExpression(parent)) return !isAssignment(parent);
  return [ts.isPrefixUnaryExpression, ts.isTypeOfExpression, ts.isIfStatement, ts.isConditionalExpression].some(
    (test) => test(parent),
  );
}

/** Traces a function on its own, and returns its queries, publishes and external calls. The tracer's refusals are discarded. */
export const stepsOf = oncePerView((code: Code, fn: FunctionNode): readonly TraceStep[] => {
  const statements = fn.body === undefined ? [] : [fn.body];
  return new Tracer(code, [], new Verdict({})).trace({ parent: null, site: null, kind: 'root', fn, statements });
});

/** What stands between a method and the event that it registers for: a string, a list, a regular expression or a constant. */
const BEFORE_EVENT = String.raw`(?:<[^(]*>)?\([\s[]*(?:['"\x60]|\/[\^(?:]*)?`;

/**
 * Returns the events that an argument of a registering call names. On a schema, a value that is no literal counts as
 * `any`.
 */
function listEvents(call: ts.CallExpression, argument: ts.Expression): readonly string[] {
  if (ts.isStringLiteralLike(argument)) return [argument.text];
  if (ts.isArrayLiteralExpression(argument)) return argument.elements.flatMap((each) => listEvents(call, each));
  // A computed event of Sequelize may be any that the file names.
  if (methodOf(call) === 'addHook' && argument === call.arguments[0])
    return call.getSourceFile().text.match(/\b(?:after|before)[A-Z]\w+/g) ?? [];
  if (!/schema\W*\.\w+$/i.test(call.expression.getText())) return [];
  if (isFunctionNode(argument)) return [];
  return ['any'];
}

/** Returns the files with a word that `names` matches. `pre:save` stands for `.pre('save'`. */
const sourcesWithHooks = oncePerService((code, names: RegExp): readonly Source[] => {
  // Few files have the pattern anywhere, and only those are split into words.
  const anywhere = new RegExp(names.source.replace(/^\^|\$$/g, '').replace(/(?<!\?):/g, BEFORE_EVENT), names.flags);
  return sourcesWith(code, anywhere).filter(({ text }) =>
    [
      ...new Set(text.match(/[\w$]+/g)),
      ...[...text.matchAll(new RegExp(String.raw`\.(\w+)${BEFORE_EVENT}(\w+)`, 'g'))].map(([, ...parts]) =>
        parts.join(':'),
      ),
    ].some((word) => names.test(word)),
  );
});

/** Returns the names that may register a function as a hook: its own, its decorators', and `pre`, `save`, `pre:save` for `.pre('save', fn)`. */
export function hookNames(fn: FunctionNode): readonly string[] {
  return referenceNames.get(fn) ?? namesAt(fn);
}

/** True for a hook such as `afterValidate`, `afterCreate` or `post('save')`. */
export function isAfterHook(hook: FunctionNode): boolean {
  return hookNames(hook).some((name) => AFTER.test(name));
}

/** Like `isAfterHook`, for a hook that runs when its statement has been sent. */
export function followsStatement(hook: FunctionNode): boolean {
  return hookNames(hook).some((name) => AFTER.test(name) && !/^\$?afterValidate$/i.test(name));
}

const AFTER = /^\$?after|^post/i;

export const namesAt = oncePerObject((fn: FunctionNode | ts.Expression): readonly string[] => {
  const { parent } = withList(fn);
  if (ts.isShorthandPropertyAssignment(parent)) return [parent.name.text];
  const registered = ts.isCallExpression(parent) ? listRegisteredNames(parent) : [];
  const named = ts.isPropertyAssignment(parent) || ts.isPropertyDeclaration(parent) ? parent : fn;
  if (ts.isExpression(named) && !isFunctionNode(named)) return registered;
  return [...registered, named.name?.getText() ?? '', ...decoratorNames(named)];
});

/** Returns `pre`, `save` and `pre:save` for `schema.pre('save', fn)`. */
function listRegisteredNames(call: ts.CallExpression): readonly string[] {
  const method = methodOf(call);
  const events = call.arguments.flatMap((each) => listEvents(call, each));
  return [method, ...events.flatMap((event) => [event, `${method}:${event}`])];
}
