/**
 * Checks that an undo removes nothing that other code still uses: an import, an injected property, a parameter or a
 * route. Code that was written after the rewrite may have come to rely on these. The check uses syntax alone, so it
 * also works where types cannot be checked.
 */
import { ts } from '../../../core/typescript.js';
import { enclosingClass, functionLabel, isFunctionNode, lineOf, walk } from '../../../editing/ast.js';
import { parse } from '../../../editing/edits.js';
import { projectOf } from '../../../editing/project.js';
import { isLocalName, moduleNames } from '../../../editing/scope.js';
import type { Change } from '../../../workspace/sink.js';
import type { Workspace } from '../../../workspace/workspace.js';
import { methodOf } from '../reading/code/method-name.js';
import { routeTypes } from '../writing/edits/route-table.js';

/**
 * Describes the first use of something that the changes remove from a TypeScript file, or returns null. Changes to
 * JavaScript files are not checked. `after` is the workspace with the changes.
 */
export function leftover(after: Workspace, changes: readonly Change[]): string | null {
  for (const change of changes) {
    const { file } = change;
    if (!/\.[cm]?tsx?$/.test(file) || change.before === null) continue;
    const current = parse(file, change.before);
    const undone = parse(file, change.after ?? '');
    const found =
      lostName(file, current, undone) ??
      lostProperty(file, current, undone) ??
      lostParameter(after, current, undone) ??
      lostRoute(after, current, undone);
    if (found !== null) return found;
  }
  return null;
}

/** Describes a use of a top-level name, such as an import, that the undo removes. Null if there is none. */
function lostName(file: string, current: ts.SourceFile, undone: ts.SourceFile): string | null {
  const left = moduleNames(undone);
  const lost = new Set([...moduleNames(current)].filter((name) => !left.has(name)));
  return firstIn(undone, (node) => {
    if (!ts.isIdentifier(node)) return null;
    if (!lost.has(node.text)) return null;
    if (isMemberName(node) || isLocalName(node)) return null;
    return `'${node.text}' would no longer be imported in '${file}', and line ${lineOf(node)} uses it`;
  });
}

function isMemberName(node: ts.Identifier): boolean {
  const { parent } = node;
  if (ts.isPropertyAccessExpression(parent)) return parent.name === node;
  return (
    (ts.isPropertyAssignment(parent) ||
      ts.isMethodDeclaration(parent) ||
      ts.isPropertyDeclaration(parent) ||
      ts.isPropertySignature(parent) ||
      ts.isParameter(parent) ||
      ts.isVariableDeclaration(parent)) &&
    parent.name === node
  );
}

/** A property of a class, injected or declared, that is gone and still used. */
function lostProperty(file: string, current: ts.SourceFile, undone: ts.SourceFile): string | null {
  const before = properties(current);
  const left = properties(undone);
  return firstIn(undone, (node) => {
    if (!ts.isPropertyAccessExpression(node) || node.expression.kind !== ts.SyntaxKind.ThisKeyword) return null;
    const key = `${enclosingClass(node)?.name?.text ?? ''}.${node.name.text}`;
    if (!before.has(key) || left.has(key)) return null;
    return `'${key}' would be gone from '${file}', and line ${lineOf(node)} uses it`;
  });
}

function properties(source: ts.SourceFile): ReadonlySet<string> {
  const found = new Set<string>();
  walk(source, (node) => {
    const isProperty =
      ts.isPropertyDeclaration(node) ||
      ts.isMethodDeclaration(node) ||
      ts.isAccessor(node) ||
      (ts.isParameter(node) && ts.isConstructorDeclaration(node.parent) && (ts.getModifiers(node) ?? []).length > 0);
    if (isProperty && node.name !== undefined)
      found.add(`${enclosingClass(node)?.name?.text ?? ''}.${node.name.getText()}`);
  });
  return found;
}

/** A parameter of a function that is gone while a call still gives its argument. */
function lostParameter(after: Workspace, current: ts.SourceFile, undone: ts.SourceFile): string | null {
  const left = parameterCounts(undone);
  const project = projectOf(after);
  for (const [label, count] of parameterCounts(current)) {
    const most = left.get(label);
    if (most === undefined || most >= count) continue;
    const name = label.split('.').at(-1) ?? label;
    for (const file of project.filesMentioning(`${name}(`)) {
      const source = project.source(file);
      if (source === null) continue;
      const found = firstIn(source, (node) => {
        if (!ts.isCallExpression(node) || methodOf(node) !== name) return null;
        if (node.arguments.length <= most || !givesTransaction(node)) return null;
        return `'${label}' would no longer take its last parameter, and ${file}:${lineOf(node)} gives it`;
      });
      if (found !== null) return found;
    }
  }
  return null;
}

/**
 * True if a call's last argument is named like a transaction, which is what a rewrite passes down. This rules out calls
 * of other functions with the same name.
 */
function givesTransaction(call: ts.CallExpression): boolean {
  return /(?:manager|\btx)$/i.test(call.arguments.at(-1)?.getText() ?? '');
}

function parameterCounts(source: ts.SourceFile): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  walk(source, (node) => {
    if (isFunctionNode(node) && node.name !== undefined) counts.set(functionLabel(node), node.parameters.length);
  });
  return counts;
}

/** A route that is gone while an event of its type is still stored. */
function lostRoute(after: Workspace, current: ts.SourceFile, undone: ts.SourceFile): string | null {
  const left = new Set(routeTypes(undone));
  const lost = new Set(routeTypes(current).filter((type) => !left.has(type)));
  const found = lost.size === 0 ? null : findStore(after, lost);
  if (found === null) return null;
  return `a route would be gone, and ${found}`;
}

/** Says where an event of one of these types is stored; null if none is. */
export function findStore(workspace: Workspace, types: ReadonlySet<string>): string | null {
  const project = projectOf(workspace);
  for (const file of project.filesMentioning('store(')) {
    const source = project.source(file);
    if (source === null) continue;
    const found = firstIn(source, (node) => {
      const type = storedType(node);
      if (type === null || !types.has(type)) return null;
      return `${file}:${lineOf(node)} still stores '${type}'`;
    });
    if (found !== null) return found;
  }
  return null;
}

/** `order.placed` of `store(manager, orderPlaced, { type: 'order.placed', … })`. */
function storedType(node: ts.Node): string | null {
  if (!ts.isCallExpression(node) || methodOf(node) !== 'store') return null;
  const entry = node.arguments[2];
  if (entry === undefined || !ts.isObjectLiteralExpression(entry)) return null;
  const type = entry.properties.find((property) => property.name?.getText() === 'type');
  if (type === undefined) return null;
  if (!ts.isPropertyAssignment(type)) return null;
  if (!ts.isStringLiteralLike(type.initializer)) return null;
  return type.initializer.text;
}

function firstIn(source: ts.SourceFile, find: (node: ts.Node) => string | null): string | null {
  let found: string | null = null;
  walk(source, (node) => {
    found ??= find(node);
    return found === null;
  });
  return found;
}
