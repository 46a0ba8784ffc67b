/**
 * Removes the variables that only carried an event to its legacy publish (the handler's own send), once outbox-only has
 * removed that. The transaction had to return, or hand out, the event for it. Without the publish,
 * `const { order, orderPlaced } = await dataSource.transaction(…)` becomes `const order = await …`.
 */
import { ts } from '../../../../core/typescript.js';
import { hasEffect, nodesBelow, unwrap, walk, type FunctionNode } from '../../../../editing/ast.js';
import { type EditSet, linesAround } from '../../../../editing/edits.js';
import { assignmentsOf } from '../../../../editing/outline.js';
import { findVariable, isReference } from '../../../../editing/scope.js';
import { rangeOf } from '../../reading/code/steps.js';

/** The events that a transaction returned for legacy publishes which are being removed. */
export interface HandedOut {
  readonly file: string;
  readonly fn: FunctionNode;
  /** The statements that are being removed. */
  readonly gone: readonly ts.Node[];
  /** The events, as the publishes name them. */
  readonly events: readonly ts.Identifier[];
}

/**
 * Returns the declarations that only encode or read a value for removed statements:
 * `const body = JSON.stringify(orderPlaced);`.
 */
export function preparations(fn: FunctionNode, gone: readonly ts.Statement[]): readonly ts.Statement[] {
  const found: ts.Statement[] = [];
  const visit = (node: ts.Node): boolean => {
    if (gone.includes(node as ts.Statement) || found.includes(node as ts.Statement)) return false;
    if (ts.isVariableStatement(node) && isPreparation(fn, node, [...gone, ...found])) found.push(node);
    return true;
  };
  // Repeats until nothing is added, since a preparation may itself be made from another.
  for (let before = -1; before !== found.length;) {
    before = found.length;
    walk(fn, visit);
  }
  return found;
}

function isPreparation(fn: FunctionNode, { declarationList }: ts.VariableStatement, gone: readonly ts.Node[]): boolean {
  const [declaration] = declarationList.declarations;
  if (declaration?.initializer === undefined) return false;
  if (declarationList.declarations.length > 1) return false;
  if (!ts.isIdentifier(declaration.name)) return false;
  const { text } = declaration.name;
  return (
    onlyEncodes(declaration.initializer) &&
    gone.some((statement) => mentions(statement, text, [])) &&
    !mentions(fn, text, [...gone, declaration])
  );
}

/** Whether computing a value has no side effect: `JSON.stringify(event)`, `Buffer.from(body)`, `order.region`. */
function onlyEncodes(value: ts.Expression): boolean {
  const node = unwrap(value);
  if (!ts.isCallExpression(node)) return !hasEffect(node) && !ts.isFunctionLike(node);
  return (
    /^(?:JSON\.stringify|Buffer\.from)$/.test(node.expression.getText()) &&
    node.arguments.every(
      (argument) => ts.isIdentifier(argument) || ts.isStringLiteralLike(argument) || onlyEncodes(argument),
    )
  );
}

/** Stops each transaction from returning the events that are now used only inside it. */
export function removeHandedOut(edits: EditSet, { file, fn, gone, events }: HandedOut): void {
  // The names to remove, by the declaration that receives them from the transaction.
  const byHolder = new Map<ts.VariableDeclaration, Set<string>>();
  for (const event of events) {
    const declaration = findVariable(event, event.text);
    if (declaration === null || ts.isParameter(declaration)) continue;
    const holder = ts.isBindingElement(declaration) ? declaration.parent.parent : declaration;
    if (!ts.isVariableDeclaration(holder)) continue;
    if (holder.initializer !== undefined && mentions(fn, event.text, [...gone, holder])) continue;
    byHolder.set(holder, (byHolder.get(holder) ?? new Set(onlyForGone(fn, holder, gone))).add(event.text));
  }
  for (const [holder, names] of byHolder) {
    if (holder.initializer === undefined) {
      keepInside(edits, file, fn, holder, gone);
      continue;
    }
    for (const name of names) dropVariable(edits, file, holder.initializer, name);
    narrowResult(edits, file, holder, names);
  }
}

/** Returns the names in a destructuring that only the removed statements use. */
function onlyForGone(
  fn: FunctionNode,
  { name, initializer }: ts.VariableDeclaration,
  gone: readonly ts.Node[],
): readonly string[] {
  if (!ts.isObjectBindingPattern(name) || initializer === undefined) return [];
  return name.elements
    .flatMap(({ name: element }) => (ts.isIdentifier(element) ? [element.text] : []))
    .filter(
      (text) => gone.some((statement) => mentions(statement, text, [])) && !mentions(fn, text, [...gone, initializer]),
    );
}

/** Removes some names from what a transaction returns, and from the declaration that receives it. */
function narrowResult(edits: EditSet, file: string, holder: ts.VariableDeclaration, names: ReadonlySet<string>): void {
  if (holder.initializer === undefined) return;
  const last = callbackReturn(holder.initializer);
  if (last?.expression === undefined) return;
  if (ts.isIdentifier(holder.name)) {
    if (ts.isIdentifier(last.expression)) dropResult(edits, file, holder, last);
    return;
  }
  if (!ts.isObjectBindingPattern(holder.name) || !ts.isObjectLiteralExpression(last.expression)) return;
  const kept = holder.name.elements.map((element) => element.getText()).filter((name) => !names.has(name));
  const returned = last.expression.properties.map((property) => property.getText()).filter((name) => !names.has(name));
  if (kept.length === 0 && returned.length === 0) {
    dropResult(edits, file, holder, last);
    return;
  }
  const isOneName =
    kept.length === 1 && returned.length === 1 && kept[0] === returned[0] && /^[\w$]+$/.test(kept[0] ?? '');
  const print = (parts: readonly string[]): string => (isOneName ? parts.join('') : `{ ${parts.join(', ')} }`);
  edits.replace(file, rangeOf(holder.name), print(kept));
  edits.replace(file, rangeOf(last.expression), print(returned));
}

/**
 * Turns `const order = await orders.save(…);` in the transaction into `await orders.save(…);`, if `order` was only
 * returned.
 */
function dropVariable(edits: EditSet, file: string, transaction: ts.Expression, name: string): void {
  const last = callbackReturn(transaction);
  if (last === null || !ts.isBlock(last.parent)) return;
  for (const statement of last.parent.statements) {
    if (!ts.isVariableStatement(statement) || statement.declarationList.declarations.length !== 1) continue;
    const [declaration] = statement.declarationList.declarations;
    if (declaration?.initializer === undefined) continue;
    if (!ts.isIdentifier(declaration.name)) continue;
    if (declaration.name.text !== name) continue;
    if (mentions(last.parent, name, [declaration, last])) continue;
    if (ts.isAwaitExpression(unwrap(declaration.initializer)))
      edits.replace(file, { start: statement.getStart(), end: declaration.initializer.getStart() }, '');
  }
}

/**
 * Removes a transaction's result altogether: its variable, its final `return`, and the `null` of each `return null`.
 */
function dropResult(
  edits: EditSet,
  file: string,
  { initializer, parent }: ts.VariableDeclaration,
  last: ts.ReturnStatement,
): void {
  const statement = parent.parent;
  if (initializer === undefined) return;
  if (!ts.isVariableStatement(statement)) return;
  if (statement.declarationList.declarations.length > 1) return;
  edits.replace(file, { start: statement.getStart(), end: initializer.getStart() }, '');
  edits.replace(file, linesAround(edits.open(file).text, rangeOf(last)), '');
  walk(last.parent, (node) => {
    if (ts.isReturnStatement(node) && node.expression?.kind === ts.SyntaxKind.NullKeyword)
      edits.replace(file, { start: node.getStart() + 'return'.length, end: node.expression.getEnd() }, '');
    return !ts.isFunctionLike(node);
  });
}

/**
 * Turns `let event; try { event = …; }` into `try { const event = …; }`, if nothing after the `try` uses it any more.
 */
function keepInside(
  edits: EditSet,
  file: string,
  fn: FunctionNode,
  holder: ts.VariableDeclaration,
  gone: readonly ts.Node[],
): void {
  const assignments = assignmentsOf(fn).filter(
    ({ left, operatorToken }) =>
      operatorToken.kind === ts.SyntaxKind.EqualsToken && left.getText() === holder.name.getText(),
  );
  const [assignment] = assignments;
  const statement = holder.parent.parent;
  if (assignment === undefined) return;
  if (assignments.length > 1) return;
  if (!ts.isVariableStatement(statement)) return;
  if (statement.declarationList.declarations.length > 1) return;
  if (mentions(fn, holder.name.getText(), [...gone, assignment.parent.parent])) return;
  edits.replace(file, linesAround(edits.open(file).text, rangeOf(statement)), '');
  edits.insert(file, assignment.getStart(), 'const ');
}

/** The `return` that a transaction's callback ends with. */
function callbackReturn(initializer: ts.Expression): ts.ReturnStatement | null {
  const value = unwrap(initializer);
  const call = ts.isAwaitExpression(value) ? unwrap(value.expression) : value;
  if (!ts.isCallExpression(call)) return null;
  const callback = call.arguments[call.arguments.length - 1];
  const isInlineFunction =
    callback !== undefined && (ts.isArrowFunction(callback) || ts.isFunctionExpression(callback));
  if (!isInlineFunction || !ts.isBlock(callback.body)) return null;
  const last = callback.body.statements[callback.body.statements.length - 1];
  if (last === undefined || !ts.isReturnStatement(last)) return null;
  return last;
}

/** Whether a name is used in a node, besides in the parts left out. */
function mentions(root: ts.Node, name: string, except: readonly ts.Node[]): boolean {
  return nodesBelow(root, except).some((node) => ts.isIdentifier(node) && node.text === name && isReference(node));
}
