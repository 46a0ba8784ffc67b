/**
 * Finds reads of state that requests share and change, such as a module's `let language` or a service's `this.user`.
 * A path is a name with its properties, such as `order.user.id`.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingFunction, findIn, functionLabel, isInside, walk } from '../../../editing/ast.js';
import { findVariable, isReference } from '../../../editing/scope.js';
import { oncePerView, type Code } from '../reading/code/code.js';
import { methodOf } from '../reading/code/method-name.js';
import { findInSources, oncePerService } from '../reading/code/sources.js';
import { useOf } from '../reading/code/uses.js';
import { assignedBy, changedBy } from './changed-values.js';

/** Returns the whole paths in a node. */
export function listPaths(root: ts.Node): readonly ts.Expression[] {
  if (isPath(root)) return [root];
  const paths: ts.Expression[] = [];
  walk(root, (node) => {
    if (isPath(node)) paths.push(node);
    return !isPath(node) && !ts.isTypeNode(node);
  });
  return paths;
}

function isPath(node: ts.Node): node is ts.Expression {
  if (ts.isPropertyAccessExpression(node)) return isPath(node.expression);
  return node.kind === ts.SyntaxKind.ThisKeyword || (ts.isIdentifier(node) && isReference(node));
}

/** Returns the path with which an expression begins: `a.b` for `a?.b[c].d`. */
export function toPathText(node: ts.Node): string {
  return /^[\w$#.]*/.exec(node.getText().replace(/\s+|[?!](?=\.)|^\(+/g, ''))?.[0] ?? '';
}

/** True if one path is the other, or a part of it. */
export function overlaps(one: string, other: string): boolean {
  return one !== '' && (`${one}.`.startsWith(`${other}.`) || `${other}.`.startsWith(`${one}.`));
}

export function isCallee(path: ts.Node): boolean {
  return ts.isCallOrNewExpression(path.parent) && path.parent.expression === path;
}

/**
 * True if some function changes what a path reads, unless that is a local variable. A client that is replaced does not
 * count: a call of it can go to the newest one. With `isKept`, the value is in a constant, so only changes inside it count.
 */
export function isChangingState(code: Code, path: ts.Expression, isKept = false): boolean {
  const text = toPathText(path);
  const root = /^(?:this\.)?[\w$#]+/.exec(text)?.[0] ?? '';
  const variable = findVariable(path, root);
  if (root === 'this' || (variable !== null && enclosingFunction(variable) !== null)) return false;
  const isImported =
    variable === null ||
    /^require\(/.test(ts.findAncestor(variable, ts.isVariableDeclaration)?.initializer?.getText() ?? '');
  const isOfOtherFile = isImported && !root.startsWith('this.');
  const changes = isOfOtherFile ? listChangesInSources(code, root) : listChanges(code, path.getSourceFile());
  const read = isCallee(path) ? text.replace(/\.[^.]+$/, '') : text;
  const call = isCallee(path) ? useOf(path.parent) : null;
  if (call !== null && (call.kind === 'discarded' || call.kind === 'awaited' || call.isStarted))
    return changes.some((change) => isSetter(change) && toPathText(findTarget(change) ?? change) === read);
  return changes.some((change) => {
    const target = toPathText(findTarget(change) ?? change);
    const isThatChange = path.getSourceFile() === change.getSourceFile() && isInside(path, change);
    if (isThatChange || !overlaps(target, read)) return false;
    const replaces = assignedBy(change)?.getText() === target && target.length <= read.length;
    if (replaces) return !isKept && !isClient(path, target);
    return !ts.isCallExpression(change) || isSetter(change) || isCollection(path, root);
  });
}

/** True if a file calls the methods of a variable for their effect. */
function isClient(path: ts.Node, name: string): boolean {
  const isCommand = (node: ts.Node): boolean =>
    ts.isCallExpression(node) &&
    toPathText(node).startsWith(`${name}.`) &&
    /^(?:discarded|awaited)$/.test(useOf(node).kind);
  const isUsedAsSuch = isCallee(path) || toPathText(path) === name;
  return isUsedAsSuch && findIn(path.getSourceFile(), isCommand) !== undefined;
}

function isCollection(path: ts.Node, root: string): boolean {
  const name = root.replace('this.', '').replaceAll('$', '\\$');
  return new RegExp(String.raw`${name}\b[^=\n(]*= (?:new (?:Weak)?(?:Map|Set)\b|\[)`).test(path.getSourceFile().text);
}

/** True for `i18n.setLocale(language)`. */
function isSetter(node: ts.Node): boolean {
  if (!ts.isCallExpression(node) || node.arguments.length !== 1) return false;
  const method = methodOf(node);
  return (
    /^(?:locale|changeLanguage)$/.test(method) || (/^set[A-Z]/.test(method) && ts.isExpressionStatement(node.parent))
  );
}

function findTarget(node: ts.Node): ts.Node | null {
  const isOnObject = ts.isCallExpression(node) && ts.isPropertyAccessExpression(node.expression);
  return isOnObject && isSetter(node) ? node.expression.expression : changedBy(node);
}

function isChangeInRequest(node: ts.Node): node is ts.Expression {
  const fn = findTarget(node) === null ? null : enclosingFunction(node);
  if (fn === null || ts.findAncestor(node, ts.isConstructorDeclaration) !== undefined) return false;
  return !/\b(?:onModuleInit|onApplicationBootstrap|afterInit)$/.test(functionLabel(fn));
}

const listChanges = oncePerView((_code, source: ts.SourceFile): readonly ts.Node[] => {
  const found: ts.Node[] = [];
  walk(source, (node) => {
    if (isChangeInRequest(node)) found.push(node);
  });
  return found;
});

const listChangesInSources = oncePerService((code, name: string): readonly ts.Node[] => {
  const change = String.raw`(?:[\w$.]* [-+?|]*= |\.(?:set[A-Z]\w*|locale|changeLanguage)\()`;
  const mention = new RegExp(String.raw`(?<![\w$.]|const )${name.replaceAll('$', '\\$')}\b${change}`);
  const isOnShared = (node: ts.Node): boolean => {
    const variable = findVariable(node, name);
    return variable === null || enclosingFunction(variable) === null;
  };
  return findInSources(code, mention, isChangeInRequest).filter(isOnShared);
});
