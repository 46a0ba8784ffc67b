/**
 * Decides whether two statements can swap places without either seeing other values:
 *
 *   await pricing.apply(order);           // may change `order`
 *   await queue.add('placed', { order }); // so this depends on it
 *
 * It compares what each may change with what the other reads, and follows the project's functions for both. A path is
 * a variable with the properties that are taken of it, such as `order.total`.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, isFunctionNode, isInside, unwrap, walk, type FunctionNode } from '../../../editing/ast.js';
import { assignedNames, bindingNames, findVariable, isReference } from '../../../editing/scope.js';
import { onlyObserves } from '../reading/calls/observing-calls.js';
import { effectOfCall } from '../reading/calls/outside-effects.js';
import type { Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { fileOf } from '../reading/code/steps.js';
import { assignedBy, changedBy } from '../rules/changed-values.js';
import { calleeFunctions } from '../reading/values/origins.js';

interface Path {
  /** Where it is written. */
  readonly at: ts.Node;
  readonly names: readonly string[];
}

interface Change extends Path {
  /** False if the value is only handed to code that cannot be read. */
  readonly isCertain: boolean;
}

const MAX_DEPTH = 5;
const IDENTIFIER = /^_?(?:id|uuid)$|(?:Id|ID|_id|Uuid)$/;
const PRIMITIVE_TYPE = /^(?:(?:string|number|boolean|bigint|null|undefined)\s*\|?\s*)+$/;
const ONLY_READS =
  /^(?:to[A-Z]\w*|(?:get|is|has)(?:[A-Z]\w*)?|map|flatMap|filter|find\w*|some|every|forEach|join|slice|concat|includes|indexOf|trim|split|replace(?:All)?|(?:starts|ends)With|stringify|keys|values|entries|from|all(?:Settled)?|then|catch|finally|String|Number|Boolean|encodeURI\w*)$/;

/** Returns a value that one of two statements may change and the other uses, or null if they are independent. */
export function findSharedValue(code: Code, one: ts.Node, other: ts.Node): string | null {
  return findChangedRead(code, one, other) ?? findChangedRead(code, other, one);
}

function findChangedRead(code: Code, writer: ts.Node, reader: ts.Node): string | null {
  const changes = listChanges(code, writer, new Set());
  const reads = listReads(code, reader, new Set()).flatMap((path) => withAliases(path));
  for (const change of changes) {
    const targets = withAliases(change);
    const isAffected = (read: Path): boolean =>
      (change.isCertain || !IDENTIFIER.test(read.names.at(-1) ?? '')) && targets.some((each) => overlaps(each, read));
    if (reads.some(isAffected)) return change.names.join('.');
  }
  return null;
}

function overlaps(one: Path, other: Path): boolean {
  if (!one.names.every((name, at) => name === (other.names[at] ?? name))) return false;
  const [first, second] = [findOwner(one), findOwner(other)];
  return first === second || (first === null && isShared(other)) || (second === null && isShared(one));
}

/** Returns what tells variables of one name apart: the declaration, or the file for `this`. Null for an import. */
function findOwner({ at, names: [root = ''] }: Path): ts.Node | string | null {
  if (root === 'this') return fileOf(at);
  const variable = findVariable(at, root);
  const declaration = ts.findAncestor(variable ?? undefined, ts.isVariableDeclaration);
  return declaration?.initializer?.getText().startsWith('require(') === true ? null : variable;
}

/** True for state that outlives a call: a field, or a variable of a module. */
function isShared({ at, names: [root = ''] }: Path): boolean {
  const variable = root === 'this' ? null : findVariable(at, root);
  return variable === null || enclosingFunction(variable) === null;
}

/** Returns the path of `a.b.c`, which for `a.b[i].c` ends at `b`. Null for any other expression. */
function toPath(start: ts.Node): Path | null {
  let names: readonly string[] = [];
  let node = ts.isExpression(start) ? unwrap(start) : start;
  for (; ts.isPropertyAccessExpression(node) || ts.isElementAccessExpression(node); node = unwrap(node.expression))
    names = ts.isPropertyAccessExpression(node) ? [node.name.text, ...names] : [];
  if (!ts.isIdentifier(node) && node.kind !== ts.SyntaxKind.ThisKeyword) return null;
  return { at: node, names: [node.getText(), ...names] };
}

/** Returns the longest paths in some code. A method's name is no part of one, unless it is a method of `this`. */
function listPaths(root: ts.Node, skips: (node: ts.Node) => boolean = () => false): readonly Path[] {
  const paths: Path[] = [];
  const visit = (node: ts.Node): void => {
    if (skips(node) || ts.isTypeNode(node)) return;
    if (!(ts.isIdentifier(node) && isReference(node)) && node.kind !== ts.SyntaxKind.ThisKeyword)
      return ts.forEachChild(node, visit);
    let top: ts.Node = node;
    while (ts.isNonNullExpression(top.parent) || ts.isPropertyAccessExpression(top.parent)) {
      const isMethod = ts.isCallExpression(top.parent.parent) && top.parent.parent.expression === top.parent;
      if (isMethod && top.kind !== ts.SyntaxKind.ThisKeyword) break;
      top = top.parent;
    }
    paths.push(...[toPath(top) ?? []].flat());
  };
  visit(root);
  return paths;
}

/** Adds the objects that a local variable may share with others, as `payload` does after `const payload = { order }`. */
function withAliases(path: Path, depth = 0): readonly Path[] {
  if (isShared(path) || depth > MAX_DEPTH) return [path];
  const variable = findVariable(path.at, path.names[0] ?? '');
  const value = ts.findAncestor(variable ?? undefined, (node) => !isPattern(node));
  if (value === undefined || !ts.isVariableDeclaration(value) || value.initializer === undefined) return [path];
  const whole = toPath(value.initializer);
  if (whole !== null) {
    const own =
      variable !== null && ts.isBindingElement(variable) ? [(variable.propertyName ?? variable.name).getText()] : [];
    return [path, ...withAliases({ ...whole, names: [...whole.names, ...own, ...path.names.slice(1)] }, depth + 1)];
  }
  if (IDENTIFIER.test(path.names.at(-1) ?? '')) return [path];
  const sources = listPaths(value.initializer, (node) => ts.isAwaitExpression(node) || ts.isTemplateExpression(node));
  const objects = sources.filter((each) => !isShared(each) && !isPrimitive(each));
  return [path, ...objects.flatMap((each) => withAliases(each, depth + 1))];
}

function isPattern(node: ts.Node): boolean {
  return ts.isBindingElement(node) || ts.isObjectBindingPattern(node) || ts.isArrayBindingPattern(node);
}

function isPrimitive({ at, names }: Path): boolean {
  if (IDENTIFIER.test(names.at(-1) ?? '')) return true;
  const variable = names.length === 1 ? findVariable(at, names[0] ?? '') : null;
  if (variable === null || ts.isBindingElement(variable)) return false;
  const { type, initializer } = variable;
  if (type !== undefined) return PRIMITIVE_TYPE.test(type.getText());
  return initializer !== undefined && (ts.isLiteralExpression(initializer) || ts.isTemplateExpression(initializer));
}

/** Returns the functions that a call runs and that have not been seen yet. */
function takeCallees(code: Code, call: ts.CallExpression, seen: Set<ts.Node>): readonly FunctionNode[] {
  const functions = calleeFunctions(code, call).filter(isFunctionNode);
  const fresh = functions.filter((fn) => !seen.has(fn) && !code.isGenerated(fileOf(fn)));
  for (const fn of fresh) seen.add(fn);
  return fresh;
}

/** True for a path in a function that its caller can see too: a field, or a variable from outside the function. */
function isFree(path: Path, fn: FunctionNode): boolean {
  const variable = findVariable(path.at, path.names[0] ?? '');
  return variable === null || !isInside(variable, fn);
}

function listReads(code: Code, root: ts.Node, seen: Set<ts.Node>): readonly Path[] {
  const paths = [...listPaths(root)];
  walk(root, (node) => {
    if (!ts.isCallExpression(node) || onlyObserves(code, node)) return;
    for (const fn of takeCallees(code, node, seen))
      paths.push(
        ...listReads(code, fn, seen).filter(
          (path) => path.at.getSourceFile() !== fn.getSourceFile() || isFree(path, fn),
        ),
      );
  });
  return paths;
}

function listChanges(code: Code, root: ts.Node, running: ReadonlySet<ts.Node>): readonly Change[] {
  const changes: Change[] = [];
  const add = (path: Path | null, isCertain: boolean): void => {
    if (path !== null && (isCertain || !isPrimitive(path))) changes.push({ ...path, isCertain });
  };
  walk(root, (node) => {
    if (ts.isVariableDeclaration(node) && (node.parent.parent === root || isHoisted(node)))
      for (const name of bindingNames(node.name)) add({ at: node, names: [name] }, true);
    const target = assignedBy(node);
    if (target !== null && toPath(target) === null)
      for (const name of assignedNames(node)) add({ at: node, names: [name] }, true);
    else if (target !== null) add(toPath(target), true);
    if (ts.isCallExpression(node)) changes.push(...listCallChanges(code, node, running));
  });
  return changes;
}

function isHoisted({ parent }: ts.VariableDeclaration): boolean {
  return ts.isVariableDeclarationList(parent) && (parent.flags & ts.NodeFlags.BlockScoped) === 0;
}

function listCallChanges(code: Code, call: ts.CallExpression, running: ReadonlySet<ts.Node>): readonly Change[] {
  if (onlyObserves(code, call)) return [];
  const functions = calleeFunctions(code, call).filter(isFunctionNode);
  const callee = unwrap(call.expression);
  const receiver = ts.isPropertyAccessExpression(callee) ? toPath(callee.expression) : null;
  if (functions.length > 0 && running.size < MAX_DEPTH)
    return functions
      .filter((fn) => !running.has(fn) && !code.isGenerated(fileOf(fn)))
      .flatMap((fn) =>
        listChanges(code, fn, new Set([...running, fn])).flatMap((change) =>
          toCallerChanges(change, fn, call, receiver),
        ),
      );
  // The clients of brokers and of known outside systems serialize what they are given.
  const isClient =
    code.resolved(call)?.effects.publish === true || !/^(?:unknown|event)$/.test(effectOfCall(code, call));
  const isLocalEvent = code.resolved(call)?.deliveries !== undefined;
  if ((isClient && !isLocalEvent) || ONLY_READS.test(methodOf(call))) return [];
  const changed = changedBy(call);
  const certain = changed === null ? null : toPath(changed);
  const handed = [
    ...call.arguments.flatMap(listHanded),
    ...(receiver === null || isShared(receiver) ? [] : [receiver]),
  ];
  return [
    ...(certain === null ? [] : [{ ...certain, isCertain: true }]),
    ...handed.filter((path) => !isPrimitive(path)).map((path) => ({ ...path, isCertain: false })),
  ];
}

/** Returns the objects that a callee can reach through an argument. */
function listHanded(argument: ts.Node): readonly Path[] {
  const makesValue = (node: ts.Node): boolean =>
    ts.isTemplateExpression(node) || ts.isCallExpression(node) || isFunctionNode(node);
  return listPaths(argument, makesValue);
}

/** Translates a change inside a function into what its caller sees of it. */
function toCallerChanges(
  change: Change,
  fn: FunctionNode,
  call: ts.CallExpression,
  receiver: Path | null,
): readonly Change[] {
  if (change.at.getSourceFile() !== fn.getSourceFile()) return [change];
  return withAliases(change).flatMap((path): readonly Change[] => {
    const { isCertain } = change;
    const [root = '', ...rest] = path.names;
    const through = (base: Path): Change => ({ at: base.at, names: [...base.names, ...rest], isCertain });
    if (root === 'this' && receiver !== null) return [{ ...path, isCertain }, through(receiver)];
    if (isFree(path, fn)) return [{ ...path, isCertain }];
    const index = fn.parameters.findIndex(({ name }) => bindingNames(name).includes(root));
    const parameter = fn.parameters[index];
    const isRebound = rest.length === 0 && assignedBy(change.at.parent) === change.at;
    if (parameter === undefined || isRebound) return [];
    const isWhole = ts.isIdentifier(parameter.name) && parameter.dotDotDotToken === undefined;
    return call.arguments
      .slice(index, parameter.dotDotDotToken === undefined ? index + 1 : undefined)
      .flatMap((argument) => {
        const base = isWhole ? toPath(argument) : null;
        const paths = base === null ? listHanded(argument) : [through(base)];
        return paths
          .filter((each) => (isCertain && base !== null) || !isPrimitive(each))
          .map((each) => ({ ...each, isCertain: isCertain && base !== null }));
      });
  });
}
