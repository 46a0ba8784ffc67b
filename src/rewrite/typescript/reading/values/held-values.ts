/**
 * Follows a value back through the lists and objects that hold it, and through the calls of one stack:
 *
 *     const entries = names.map((name) => ({ boat: new Boat({ name }) }));
 *     for (const entry of entries) await entry.boat.save();   // `entry.boat` comes from `new Boat(…)`
 *
 * The search carries a path: the properties and items that still have to be taken from the expression that it has reached.
 */
import { ts } from '../../../../core/typescript.js';
import {
  enclosingFunction,
  isAssignedAt,
  isAssignment,
  isFunctionNode,
  listReturned,
  type FunctionNode,
} from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import type { Code } from '../code/code.js';
import { methodOf } from '../code/method-name.js';
import { isInSources } from '../code/sources.js';
import { levelsOf, type Level } from '../code/steps.js';
import { bare, calleeFunctions, keyOf, valuesOf } from './origins.js';

/** Stands in a path for any item of a list. */
export const ITEM = '[]';

export type Path = readonly string[];

/** Returns what it knows of the value at a path in an expression or a declared type, or null to let the search go on. */
type Recognise<T> = (node: ts.Node, path: Path) => readonly T[] | null;

type Variable = NonNullable<ReturnType<typeof findVariable>>;

const MAX_VISITS = 200;
const KEEPS_ITEMS = /^(?:filter|slice|sort|toSorted|reverse|toReversed|values)$/;
const TAKES_ITEM = /^(?:find|findLast|at|pop|shift)$/;
const PASSES_ITEM = /^(?:map|flatMap|forEach|filter|find|some|every)$/;

/** Returns what `recognise` makes of each source of a value. Null if any source is unknown. */
export function findHeldValues<T>(code: Code, level: Level, path: Path, recognise: Recognise<T>): readonly T[] | null {
  const calls = new Map<ts.Node, ts.Node | null>(levelsOf(level).map(({ frame }) => [frame.fn, frame.site]));
  const pending: Source[] = [[level.node, path]];
  const found: T[] = [];
  for (const [written, rest] of pending) {
    const node = bare(written);
    const variable = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
    const type = variable === null || ts.isBindingElement(variable) ? undefined : variable.type;
    const known = (type && recognise(type, rest)) ?? recognise(node, rest);
    const sources = known === null ? listSources({ code, calls }, node, rest) : [];
    if (sources === null || pending.length > MAX_VISITS) return null;
    found.push(...(known ?? []));
    pending.push(...sources);
  }
  return found;
}

type Source = readonly [ts.Node, Path];

interface Search {
  readonly code: Code;
  /** The call that runs each function on the way. Null if there are several, or if it is unknown. */
  readonly calls: Map<ts.Node, ts.Node | null>;
}

function join(all: readonly (readonly Source[] | null)[]): readonly Source[] | null {
  return all.every((each) => each !== null) ? all.flat() : null;
}

function listSources(search: Search, node: ts.Node, path: Path): readonly Source[] | null {
  const [first, ...rest] = path;
  if (node.kind === ts.SyntaxKind.NullKeyword || (ts.isIdentifier(node) && node.text === 'undefined')) return [];
  if (ts.isIdentifier(node)) {
    const variable = findVariable(node, node.text);
    if (variable === null || enclosingFunction(variable) === null) return listLasting(search.code, node, path);
    return join([listInitial(search, variable, path), listAdded(search.code, variable, path, new Set())]);
  }
  if (ts.isPropertyAccessExpression(node))
    return node.expression.kind === ts.SyntaxKind.ThisKeyword
      ? listLasting(search.code, node, path)
      : [[node.expression, [node.name.text, ...path]]];
  if (ts.isElementAccessExpression(node)) return [[node.expression, [ITEM, ...path]]];
  if (ts.isConditionalExpression(node)) return [node.whenTrue, node.whenFalse].map((each) => [each, path]);
  if (ts.isBinaryExpression(node) && /^(?:\?\?|\|\|)$/.test(node.operatorToken.getText()))
    return [node.left, node.right].map((each) => [each, path]);
  if (ts.isArrayLiteralExpression(node) && first === ITEM) return node.elements.map((each) => toItem(each, rest));
  if (ts.isObjectLiteralExpression(node) && first !== undefined && !mayBeReplaced(search.code, first)) {
    const last = node.properties.findLast((each) => ts.isSpreadAssignment(each) || keyOf(each) === first);
    if (last !== undefined && ts.isPropertyAssignment(last)) return [[last.initializer, rest]];
    return last !== undefined && ts.isShorthandPropertyAssignment(last) ? [[last.name, rest]] : null;
  }
  return ts.isCallExpression(node) ? listResults(search, node, path) : null;
}

/** Any code that has an object may replace its property, so each assignment under that name counts. */
export function mayBeReplaced(code: Code, name: string): boolean {
  return isInSources(code, new RegExp(String.raw`(?<!\bthis)\.${RegExp.escape(name)}\s*[?|]*=[^=]`));
}

/** Any code may add to a list or an object that outlives a call, so only the value itself is followed. */
function listLasting(code: Code, node: ts.Node, path: Path): readonly Source[] | null {
  const values = path.length === 0 ? valuesOf(code, node) : [];
  return values.length === 0 ? null : values.map((each) => [each, path]);
}

function toItem(element: ts.Expression, path: Path): Source {
  return ts.isSpreadElement(element) ? [element.expression, [ITEM, ...path]] : [element, path];
}

function listResults(search: Search, call: ts.CallExpression, path: Path): readonly Source[] | null {
  const functions = calleeFunctions(search.code, call).filter(isFunctionNode);
  for (const fn of functions) {
    const earlier = search.calls.get(fn);
    if (earlier !== undefined && earlier !== call) return null;
    search.calls.set(fn, call);
  }
  if (functions.length > 0) return join(functions.map((fn) => listReturns(fn, path)));
  const [given] = call.arguments;
  if (!ts.isPropertyAccessExpression(call.expression)) return null;
  const [list, method] = [call.expression.expression, methodOf(call)];
  if (TAKES_ITEM.test(method)) return [[list, [ITEM, ...path]]];
  if (path[0] !== ITEM) return null;
  if (KEEPS_ITEMS.test(method)) return [[list, path]];
  if (given !== undefined && call.expression.getText() === 'Promise.all') return [[given, path]];
  return method === 'map' && given !== undefined && isFunctionNode(given) ? listReturns(given, path.slice(1)) : null;
}

function listReturns(fn: FunctionNode, path: Path): readonly Source[] | null {
  return fn.body === undefined || fn.asteriskToken !== undefined ? null : listReturned(fn).map((each) => [each, path]);
}

/** Returns what a variable, a parameter or a part of a pattern begins with. */
function listInitial(search: Search, variable: Variable, path: Path): readonly Source[] | null {
  const initial: readonly Source[] = variable.initializer === undefined ? [] : [[variable.initializer, path]];
  if (!ts.isVariableDeclaration(variable) && variable.dotDotDotToken !== undefined) return null;
  if (ts.isBindingElement(variable)) {
    const { parent: pattern, propertyName = variable.name } = variable;
    const key = ts.isArrayBindingPattern(pattern) ? ITEM : propertyName.getText();
    return join([initial, listInitial(search, pattern.parent, [key, ...path])]);
  }
  if (ts.isParameter(variable)) return join([initial, listArguments(search, variable, path)]);
  const host = variable.parent.parent;
  if (ts.isForOfStatement(host)) return [[host.expression, [ITEM, ...path]]];
  return ts.isVariableStatement(host) ? initial : null;
}

function listArguments(
  { code, calls }: Search,
  parameter: ts.ParameterDeclaration,
  path: Path,
): readonly Source[] | null {
  const { parent: fn } = parameter;
  const at = fn.parameters.indexOf(parameter);
  const { parent: host } = fn;
  if (ts.isCallExpression(host) && ts.isPropertyAccessExpression(host.expression) && PASSES_ITEM.test(methodOf(host)))
    return at === 0 && calleeFunctions(code, host).length === 0
      ? [[host.expression.expression, [ITEM, ...path]]]
      : null;
  const call = calls.get(fn);
  if (call == null || !ts.isCallExpression(call) || !calleeFunctions(code, call).includes(fn)) return null;
  const isShifted =
    call.arguments.some(ts.isSpreadElement) ||
    /^(?:call|apply)$/.test(methodOf(call)) ||
    fn.parameters[0]?.name.getText() === 'this';
  return isShifted ? null : call.arguments.slice(at, at + 1).map((each) => [each, path]);
}

/** Returns what is later assigned to a variable or put into it, also by the functions that get it. */
function listAdded(code: Code, variable: Variable, path: Path, seen: Set<Variable>): readonly Source[] | null {
  if (seen.has(variable)) return [];
  seen.add(variable);
  const name = variable.name.getText();
  const uses = identifiersIn(enclosingFunction(variable) ?? variable).filter(
    (each) => each.text === name && each !== variable.name && findVariable(each, name) === variable,
  );
  return join(uses.map((use) => listAddedAt(code, use, path, seen)));
}

/** `path` is the part of the value at `use` that matters. */
function listAddedAt(code: Code, use: ts.Node, path: Path, seen: Set<Variable>): readonly Source[] | null {
  const { parent } = use;
  const [first, ...rest] = path;
  if (ts.isBinaryExpression(parent) && isAssignment(parent) && parent.left === use) return [[parent.right, path]];
  if (ts.isIdentifier(use) && isAssignedAt(use)) return null;
  if (first === undefined) return [];
  if (ts.isElementAccessExpression(parent) && parent.expression === use) return listAddedAt(code, parent, rest, seen);
  if (ts.isPropertyAccessExpression(parent)) {
    const { name, parent: call } = parent;
    if (name.text === first) return listAddedAt(code, parent, rest, seen);
    if (first !== ITEM || !ts.isCallExpression(call) || !/^(?:push|unshift|splice|fill)$/.test(name.text)) return [];
    return call.arguments.slice(name.text === 'splice' ? 2 : 0).map((each) => toItem(each, rest));
  }
  if (ts.isVariableDeclaration(parent) && ts.isIdentifier(parent.name)) return listAdded(code, parent, path, seen);
  if (!ts.isCallExpression(parent)) return [];
  if (parent.expression.getText() === 'Object.assign') return null;
  const at = parent.arguments.findIndex((each) => each === use);
  const parameters = calleeFunctions(code, parent).flatMap((fn) =>
    isFunctionNode(fn) ? (fn.parameters[at] ?? []) : [],
  );
  return join(parameters.map((each) => listAdded(code, each, path, seen)));
}
