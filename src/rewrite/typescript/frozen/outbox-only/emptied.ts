/**
 * Finds the statements that go when legacy publishes are removed, including each `if`, `try` or loop that is left
 * empty.
 */
import { ts } from '../../../../core/typescript.js';
import {
  hasEffect,
  isInside,
  isStatementList,
  lineOf,
  nodesBelow,
  unwrap,
  type FunctionNode,
} from '../../../../editing/ast.js';
import { refuse } from '../../../engine/refusal.js';
import { preparations } from './handed-out.js';
import { publishStatement } from './publish-statement.js';

/**
 * Returns the statement that only publishes, also where the call is the body of a callback:
 * `events.forEach((event) => emit(event))`.
 */
export function statementOfPublish(call: ts.CallExpression): ts.Statement {
  const outer = ts.findAncestor(call.parent, (node) => !isPassingOn(node));
  const host = outer !== undefined && ts.isArrowFunction(outer) ? hostOf(outer) : null;
  return host === null ? publishStatement(call) : statementOfPublish(host);
}

/** Whether a node only waits for the value inside it, or discards it. */
function isPassingOn(node: ts.Node): boolean {
  return (
    ts.isAwaitExpression(node) ||
    ts.isVoidExpression(node) ||
    ts.isParenthesizedExpression(node) ||
    (ts.isCallExpression(node) && /^(?:first|last)ValueFrom$/.test(node.expression.getText()))
  );
}

/** Returns the call that does nothing but run a callback: a commit hook, `forEach`, or `Promise.all` of a `map`. */
function hostOf({ parent: call }: ts.ArrowFunction): ts.CallExpression | null {
  if (!ts.isCallExpression(call) || call.arguments.length !== 1) return null;
  const callee = call.expression;
  if (ts.isIdentifier(callee)) return /^(?:runOnTransactionCommit|afterCommit)$/.test(callee.text) ? call : null;
  if (!ts.isPropertyAccessExpression(callee) || hasEffect(callee.expression)) return null;
  if (callee.name.text === 'forEach') return call;
  const { parent } = call;
  const isAwaitedTogether =
    ts.isCallExpression(parent) && /^Promise\.all(?:Settled)?$/.test(parent.expression.getText());
  if (callee.name.text !== 'map' || !isAwaitedTogether) return null;
  return parent;
}

/**
 * Returns the outermost statements that go with the publishes: what prepared them, and each `if`, `try` or loop that is
 * left empty.
 */
export function withEmptiedStatements(
  file: string,
  fn: FunctionNode,
  publishes: readonly ts.Statement[],
): readonly ts.Statement[] {
  const gone = new Set(publishes);
  // Repeats until nothing is added: each removal may leave another statement unused or empty.
  for (let size = 0; size !== gone.size;) {
    size = gone.size;
    for (const statement of preparations(fn, [...gone])) gone.add(statement);
    for (const statement of gone) {
      const around = emptiedAround(statement, gone);
      if (around !== null && isInside(around, fn)) gone.add(around);
    }
  }
  const outermost = [...gone].filter((each) => ![...gone].some((other) => other !== each && isInside(each, other)));
  const bare = outermost.find(({ parent }) => !isStatementList(parent));
  if (bare !== undefined)
    refuse(
      'conditional-publish',
      `The publish (${file}:${lineOf(bare)}) is the only statement of a branch without braces. Give it braces, and run this again.`,
    );
  return outermost;
}

/**
 * Returns the `if`, `try`, loop or callback statement around a statement, if nothing with an effect would be left of
 * it.
 */
function emptiedAround(statement: ts.Statement, gone: ReadonlySet<ts.Statement>): ts.Statement | null {
  const isEmptied = (body: ts.Statement): boolean =>
    gone.has(body) || (ts.isBlock(body) && body.statements.every((each) => gone.has(each)));
  const body = ts.isBlock(statement.parent) ? statement.parent : statement;
  if (!isEmptied(body)) return null;
  const { parent } = body;
  if (ts.isTryStatement(parent)) return parent.tryBlock === body && parent.finallyBlock === undefined ? parent : null;
  if (ts.isIfStatement(parent)) {
    const branches = [parent.thenStatement, ...(parent.elseStatement === undefined ? [] : [parent.elseStatement])];
    // An emptied `else if` keeps its braces: the branches before it are still needed.
    const canGo = !ts.isIfStatement(parent.parent) || isEmptied(parent.parent.thenStatement);
    if (!canGo) return null;
    if (!branches.every(isEmptied)) return null;
    if (hasEffect(parent.expression)) return null;
    return parent;
  }
  if (ts.isForOfStatement(parent) || ts.isForStatement(parent)) return onlyIterates(parent) ? parent : null;
  const host = ts.isArrowFunction(parent) ? hostOf(parent) : null;
  const outer = host === null ? undefined : ts.findAncestor(host.parent, (node) => !isPassingOn(node));
  if (outer === undefined || !ts.isExpressionStatement(outer)) return null;
  return outer;
}

/** Whether the head of a loop changes nothing but the loop's own variable. */
function onlyIterates(loop: ts.ForOfStatement | ts.ForStatement): boolean {
  const { initializer } = loop;
  if (initializer === undefined || !ts.isVariableDeclarationList(initializer)) return false;
  if (ts.isForOfStatement(loop)) return loop.awaitModifier === undefined && !hasEffect(loop.expression);
  const counter = /^(?:\+\+)?([\w$]+)(?:\+\+| \+= 1)?$/.exec(loop.incrementor?.getText() ?? '')?.[1];
  const parts = [loop.condition, ...initializer.declarations.map((each) => each.initializer)];
  return (
    initializer.declarations.some(({ name }) => name.getText() === counter) &&
    parts.every((part) => part !== undefined && !hasEffect(part))
  );
}

/** Returns the variables whose elements a statement publishes: `events` of `for (const event of events)`. */
export function iteratedVariables(statement: ts.Statement): readonly ts.Identifier[] {
  const lists = [statement, ...nodesBelow(statement)].flatMap((node) => {
    if (ts.isForOfStatement(node)) return [node.expression];
    return ts.isPropertyAccessExpression(node) && /^(?:forEach|map|length)$/.test(node.name.text)
      ? [node.expression]
      : [];
  });
  return lists.map(unwrap).filter(ts.isIdentifier);
}
