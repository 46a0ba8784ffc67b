import { oncePerObject } from '../core/memo.js';
import { ts } from '../core/typescript.js';

// Each of the compiler's exports is a getter, which a walk would call for every node.
const { forEachChild } = ts;

/** A function that has a body of statements. */
export type FunctionNode =
  | ts.MethodDeclaration
  | ts.FunctionDeclaration
  | ts.FunctionExpression
  | ts.ArrowFunction
  | ts.ConstructorDeclaration
  | ts.AccessorDeclaration;

const FUNCTION_KINDS: ReadonlySet<ts.SyntaxKind> = new Set([
  ts.SyntaxKind.MethodDeclaration,
  ts.SyntaxKind.FunctionDeclaration,
  ts.SyntaxKind.FunctionExpression,
  ts.SyntaxKind.ArrowFunction,
  ts.SyntaxKind.Constructor,
  ts.SyntaxKind.GetAccessor,
  ts.SyntaxKind.SetAccessor,
]);

export function isFunctionNode(node: ts.Node): node is FunctionNode {
  return FUNCTION_KINDS.has(node.kind);
}

/** The outermost node that covers exactly this range. */
export function findNode(root: ts.Node, range: { readonly start: number; readonly end: number }): ts.Node | null {
  let node: ts.Node = root;
  for (;;) {
    if (node !== root && node.getStart() === range.start && node.getEnd() === range.end) return node;
    const child = childAround(node, range);
    if (child === null) return null;
    node = child;
  }
}

function childAround(node: ts.Node, range: { readonly start: number; readonly end: number }): ts.Node | null {
  return node.forEachChild((child) => (child.pos <= range.start && child.end >= range.end ? child : undefined)) ?? null;
}

/** The innermost node at an offset. */
export function nodeAt(parent: ts.Node, offset: number): ts.Node {
  const child = parent.forEachChild((each) => (each.getStart() <= offset && offset < each.end ? each : undefined));
  return child === undefined ? parent : nodeAt(child, offset);
}

/** The innermost function around a range, decorators and name included. */
export function findFunction(
  root: ts.SourceFile,
  range: { readonly start: number; readonly end: number },
): FunctionNode | null {
  let found: FunctionNode | null = null;
  for (let node: ts.Node | null = root; node !== null; node = childAround(node, range)) {
    if (isFunctionNode(node)) found = node;
  }
  return found;
}

/** The call expression of exactly this range. */
export function findCall(
  root: ts.SourceFile,
  range: { readonly start: number; readonly end: number },
): ts.CallExpression | null {
  let node = findNode(root, range);
  while (node !== null && !ts.isCallExpression(node)) {
    const inner: ts.Node | null = childAround(node, range);
    node = inner !== null && inner.getStart() === range.start && inner.getEnd() === range.end ? inner : null;
  }
  return node;
}

export function enclosingFunction(node: ts.Node): FunctionNode | null {
  return ts.findAncestor(node.parent, isFunctionNode) ?? null;
}

export function enclosingClass(node: ts.Node): ts.ClassDeclaration | null {
  return ts.findAncestor(node.parent, ts.isClassDeclaration) ?? null;
}

/** A list of statements that run one after the other. */
export type StatementList = ts.Block | ts.CaseOrDefaultClause;

export function isStatementList(node: ts.Node): node is StatementList {
  return ts.isBlock(node) || ts.isCaseOrDefaultClause(node);
}

/** The statement of `list` that holds `node`; -1 when none does. */
export function statementIndex(list: StatementList, node: ts.Node): number {
  return list.statements.findIndex((statement) => statement.pos <= node.pos && statement.end >= node.end);
}

/** The statement that the node is part of, and the list which that statement is in. */
export function statementOf(node: ts.Node): { readonly statement: ts.Statement; readonly list: StatementList } | null {
  for (let current = node; current.parent !== undefined; current = current.parent) {
    if (isFunctionNode(current) && current !== node) return null;
    if (isStatementList(current.parent) && ts.isStatement(current)) return { statement: current, list: current.parent };
  }
  return null;
}

export function lineOf(node: ts.Node): number {
  return node.getSourceFile().getLineAndCharacterOfPosition(node.getStart()).line + 1;
}

export function isAsync(node: FunctionNode): boolean {
  return (
    ts.canHaveModifiers(node) &&
    (ts.getModifiers(node) ?? []).some((modifier) => modifier.kind === ts.SyntaxKind.AsyncKeyword)
  );
}

/** An expression without parentheses, casts and non-null marks around it. */
export function unwrap(node: ts.Expression): ts.Expression {
  let inner = node;
  while (
    ts.isParenthesizedExpression(inner) ||
    ts.isAsExpression(inner) ||
    ts.isSatisfiesExpression(inner) ||
    ts.isNonNullExpression(inner)
  )
    inner = inner.expression;
  return inner;
}

/** Calls `visit` on every node below `root`; `visit` returns false to leave a subtree out. */
export function walk(root: ts.Node, visit: (node: ts.Node) => boolean | void): void {
  const enter = (node: ts.Node): void => {
    if (visit(node) !== false) forEachChild(node, enter);
  };
  forEachChild(root, enter);
}

/** Returns the nodes below `root` in source order, except for those in `without` and all that they contain. */
export function nodesBelow(root: ts.Node, without: readonly ts.Node[] = []): readonly ts.Node[] {
  const nodes: ts.Node[] = [];
  walk(root, (node) => {
    if (without.includes(node)) return false;
    nodes.push(node);
    return true;
  });
  return nodes;
}

/** The first node that passes a test, `root` itself or one below it. */
export function findIn(root: ts.Node, test: (node: ts.Node) => boolean): ts.Node | undefined {
  const search = (node: ts.Node): ts.Node | undefined => (test(node) ? node : forEachChild(node, search));
  return search(root);
}

/** Whether a node lies in another one, or is that. */
export function isInside(inner: ts.Node, outer: ts.Node | undefined): boolean {
  if (outer === undefined || inner.pos < outer.pos || inner.end > outer.end) return false;
  return inner === outer || inner.getSourceFile().fileName === outer.getSourceFile().fileName;
}

/** Whether nobody takes what a call gives, nor waits for it: `tell();`, `void tell();`. */
export function isDiscarded({ parent }: ts.Node): boolean {
  return ts.isExpressionStatement(parent) || ts.isVoidExpression(parent);
}

/** Whether a `try` of the same function is around a node. */
export function isInTry(node: ts.Node): boolean {
  return (
    ts.findAncestor(node, (around) => (ts.isFunctionLike(around) ? 'quit' : ts.isTryStatement(around))) !== undefined
  );
}

/** `a = b`, `a += b`, `a++`, `delete a.b`. */
export function isAssignment(node: ts.Node): boolean {
  if (ts.isBinaryExpression(node))
    return (
      node.operatorToken.kind >= ts.SyntaxKind.FirstAssignment &&
      node.operatorToken.kind <= ts.SyntaxKind.LastAssignment
    );
  if (ts.isPrefixUnaryExpression(node))
    return node.operator === ts.SyntaxKind.PlusPlusToken || node.operator === ts.SyntaxKind.MinusMinusToken;
  return ts.isPostfixUnaryExpression(node) || ts.isDeleteExpression(node);
}

/** Whether a variable gets a value here: by an assignment, also one that destructures, by `++` or `--`, or in the head of a loop. */
export function isAssignedAt(name: ts.Identifier): boolean {
  let target: ts.Node = name;
  while (isPatternAround(target)) target = target.parent;
  const { parent } = target;
  if (ts.isForOfStatement(parent) || ts.isForInStatement(parent)) return parent.initializer === target;
  if (ts.isBinaryExpression(parent)) return isAssignment(parent) && parent.left === target;
  return isAssignment(parent);
}

function isPatternAround(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isPropertyAssignment(parent)) return parent.initializer === node;
  if (ts.isObjectLiteralElement(parent) || ts.isSpreadElement(parent)) return true;
  if (ts.isParenthesizedExpression(parent) || ts.isNonNullExpression(parent)) return true;
  return ts.isObjectLiteralExpression(parent) || ts.isArrayLiteralExpression(parent);
}

/** Whether an expression may do more than to look at variables. */
export function hasEffect(expression: ts.Expression): boolean {
  return (
    findIn(
      expression,
      (node) =>
        ts.isCallOrNewExpression(node) ||
        ts.isTaggedTemplateExpression(node) ||
        ts.isAwaitExpression(node) ||
        isAssignment(node),
    ) !== undefined
  );
}

/** Decorator names of a declaration. */
export function decoratorNames(node: ts.Node): readonly string[] {
  return decoratorsOf(node).map((decorator) => {
    const expression = ts.isCallExpression(decorator.expression)
      ? decorator.expression.expression
      : decorator.expression;
    return ts.isPropertyAccessExpression(expression) ? expression.name.text : expression.getText();
  });
}

export function decoratorsOf(node: ts.Node): readonly ts.Decorator[] {
  return ts.canHaveDecorators(node) ? (ts.getDecorators(node) ?? []) : [];
}

/** `Class.method`, or the function's name, for messages. */
export function functionLabel(node: FunctionNode): string {
  const owner = enclosingClass(node);
  const name = node.name !== undefined ? node.name.getText() : 'a function';
  return owner?.name === undefined ? name : `${owner.name.text}.${name}`;
}

/** Returns the calls in a node, which may be one itself, with those of nested functions. */
export const callsIn = oncePerObject((root: ts.Node): readonly ts.CallExpression[] => {
  const calls = ts.isCallExpression(root) ? [root] : [];
  walk(root, (node) => void (ts.isCallExpression(node) && calls.push(node)));
  return calls;
});

/** Returns the expressions that a function returns. */
export function listReturned(fn: ts.FunctionLikeDeclaration): readonly ts.Node[] {
  if (fn.body === undefined) return [];
  if (!ts.isBlock(fn.body)) return [fn.body];
  const results: ts.Node[] = [];
  walk(fn.body, (node) => {
    if (ts.isReturnStatement(node) && node.expression !== undefined) results.push(node.expression);
    return !isFunctionNode(node);
  });
  return results;
}

/** Returns what a class extends. Undefined for any other node. */
export function baseOf(node: ts.Node): ts.Expression | undefined {
  if (!ts.isClassLike(node)) return undefined;
  return node.heritageClauses?.find(({ token }) => token === ts.SyntaxKind.ExtendsKeyword)?.types[0]?.expression;
}

/** Returns `b` for `a: b` and for `b` in an object literal. Null for a method, an accessor or a spread. */
export function findPropertyValue(property: ts.Node): ts.Expression | null {
  if (ts.isPropertyAssignment(property)) return property.initializer;
  return ts.isShorthandPropertyAssignment(property) ? property.name : null;
}
