/**
 * Finds the private members and unexported declarations of a file that only removed code used, such as a helper
 * `private announce(event)` after outbox-only has removed its last call. Left in place, they would be dead code.
 */
import { ts } from '../../../../core/typescript.js';
import {
  decoratorNames,
  enclosingClass,
  findIn,
  isAssignment,
  isFunctionNode,
  nodesBelow,
} from '../../../../editing/ast.js';
import { projectOf, type Project } from '../../../../editing/project.js';
import { findVariable } from '../../../../editing/scope.js';
import type { CodemodContext } from '../../../engine/codemod.js';
import { isInvocation } from '../../reading/code/chains.js';

/** The code that is being removed from a file. */
export interface Going {
  readonly file: string;
  readonly source: ts.SourceFile;
  /** The removed nodes. */
  readonly gone: readonly ts.Node[];
  /** The names in newly written code, whose declarations have to stay. */
  readonly kept: ReadonlySet<string>;
}

type Declaration = ts.ClassElement | ts.Statement;

/** Returns the declarations that only this file can see, and that only the removed code needs. */
export function declarationsOnlyFor(
  { file, source, gone, kept }: Going,
  { workspace }: CodemodContext,
): readonly Declaration[] {
  const owners = new Set(gone.flatMap((node) => enclosingClass(node) ?? []));
  const candidates = [...source.statements, ...[...owners].flatMap(({ members }) => [...members])].flatMap(
    (node): readonly { readonly node: Declaration; readonly name: string }[] => {
      const name = findRemovableName(node);
      if (name === null || kept.has(name)) return [];
      return [{ node, name }];
    },
  );
  const found = new Set<Declaration>();
  // Repeats until nothing is added, since a removed declaration may be the last user of another.
  for (let before = -1; before !== found.size;) {
    before = found.size;
    for (const { node, name } of candidates) {
      const without = [...gone, ...found];
      if (found.has(node)) continue;
      if (!without.some((other) => mentionsName(other, name, []))) continue;
      if (mentionsName(source, name, [...without, node])) continue;
      const isUsedElsewhere =
        ts.isClassElement(node) &&
        isNamedElsewhere(projectOf(workspace), file, { owner: enclosingClass(node)?.name?.text ?? '', name });
      if (!isUsedElsewhere) found.add(node);
    }
  }
  return [...found];
}

/**
 * Returns the name of a declaration that can be removed. Null if other files may see it, or its initializer has a side
 * effect.
 */
function findRemovableName(node: ts.Node): string | null {
  const modifiers = ts.canHaveModifiers(node) ? (ts.getModifiers(node) ?? []) : [];
  const has = (kind: ts.SyntaxKind): boolean => modifiers.some((modifier) => modifier.kind === kind);
  if (ts.isMethodDeclaration(node) || ts.isPropertyDeclaration(node)) {
    const isPrivate =
      ts.isPrivateIdentifier(node.name) || (ts.isIdentifier(node.name) && has(ts.SyntaxKind.PrivateKeyword));
    if (!isPrivate || !isInertMember(node)) return null;
    return node.name.getText();
  }
  if (has(ts.SyntaxKind.ExportKeyword) || has(ts.SyntaxKind.DeclareKeyword)) return null;
  if (ts.isFunctionDeclaration(node) || ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node))
    return node.name?.text ?? null;
  const [declaration, second] = ts.isVariableStatement(node) ? node.declarationList.declarations : [];
  if (declaration === undefined) return null;
  if (second !== undefined) return null;
  if (!ts.isIdentifier(declaration.name)) return null;
  if (!isHarmless(declaration.initializer)) return null;
  return declaration.name.text;
}

/** Whether declaring a member has no effect, through a decorator or through its initial value. */
function isInertMember(member: ts.MethodDeclaration | ts.PropertyDeclaration): boolean {
  if (ts.isMethodDeclaration(member)) return decoratorNames(member).length === 0;
  return decoratorNames(member).every((name) => name === 'Inject') && isHarmless(member.initializer);
}

/** Whether evaluating an initializer has no side effect. `new Logger(…)` counts as having none. */
function isHarmless(node: ts.Node | undefined): boolean {
  if (node === undefined || isFunctionNode(node)) return true;
  const mayAct =
    isInvocation(node) ||
    (ts.isNewExpression(node) && node.expression.getText() !== 'Logger') ||
    ts.isAwaitExpression(node) ||
    ts.isClassExpression(node) ||
    isAssignment(node);
  return !mayAct && node.forEachChild((child) => !isHarmless(child)) !== true;
}

/** Whether a name occurs below a node and outside `without`, as any identifier or as in `this['name']`. */
function mentionsName(root: ts.Node, name: string, without: readonly ts.Node[]): boolean {
  return nodesBelow(root, without).some((node) => {
    if (ts.isIdentifier(node) || ts.isPrivateIdentifier(node)) return node.text === name;
    return ts.isStringLiteralLike(node) && node.text === name && ts.isElementAccessExpression(node.parent);
  });
}

/**
 * Whether another file reaches a private member, as tests do: `service['announce']`,
 * `jest.spyOn(service as any, 'announce')`.
 */
function isNamedElsewhere(
  project: Project,
  file: string,
  { owner, name }: { readonly owner: string; readonly name: string },
): boolean {
  if (name.startsWith('#')) return false;
  const isAccess = (node: ts.Node): boolean => {
    const { parent } = node;
    if (ts.isStringLiteralLike(node) && node.text === name)
      return ts.isElementAccessExpression(parent) || (ts.isCallExpression(parent) && parent.arguments[1] === node);
    return ts.isPropertyAccessExpression(node) && node.name.text === name && mayBeInstance(node.expression, owner);
  };
  return project.filesMentioning(name).some((other) => {
    const source = other === file ? null : project.source(other);
    return source !== null && source.text.includes(owner) && findIn(source, isAccess) !== undefined;
  });
}

/**
 * Whether a value may be an instance of the class `owner`. In TypeScript, only a cast or a value without a precise type
 * gives access to a private member.
 */
function mayBeInstance(value: ts.Expression, owner: string): boolean {
  if (ts.isParenthesizedExpression(value)) return true;
  if (!ts.isIdentifier(value)) return false;
  const variable = findVariable(value, value.text);
  if (variable === null || ts.isBindingElement(variable)) return false;
  const type = variable.type?.getText();
  if (type !== undefined) return type === 'any' || type === owner;
  const initializer = variable.initializer?.getText();
  return initializer === undefined || initializer.includes(owner) || /\bany\b/.test(initializer);
}
