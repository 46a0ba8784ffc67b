import type { Span } from '../../core/place.js';
import { ts } from '../../core/typescript.js';
import type { AnswerUse, Signal } from '../../ir/frontend.js';

const UNUSED: AnswerUse = { ranges: [], passes: null };

/** Returns what the answer of the asynchronous call at `span` protects. The source needs parent pointers. */
export function findAnswerUse(source: ts.SourceFile, span: Span, signal: Signal): AnswerUse {
  const call = descendants(source).find(
    (node) => ts.isCallExpression(node) && node.end === span.end && node.getStart() === span.start,
  );
  if (call === undefined) return UNUSED;
  const awaited = outermost(call).parent;
  const value = outermost(ts.isAwaitExpression(awaited) ? awaited : call);
  if (isReturned(value)) return { ranges: [], passes: signal };
  if (!ts.isAwaitExpression(awaited)) return UNUSED;
  const toSpan = ({ pos, end }: ts.TextRange): Span => ({ file: span.file, start: pos, end });
  if (signal === 'throw') {
    const statement = ts.findAncestor(value, ts.isStatement) ?? value;
    return {
      ranges: [toSpan(restAfter(statement))],
      passes: ts.isFunctionLike(statement.parent.parent) ? 'throw' : null,
    };
  }
  const scope = ts.findAncestor(value, ts.isFunctionLike) ?? source;
  const nodes = descendants(scope);
  const name = constantOf(value, nodes);
  const isAnswer = (node: ts.Node): boolean => node === value || (ts.isIdentifier(node) && node.text === name);
  const own = nodes.filter((node) => ts.findAncestor(node.parent, ts.isFunctionLike) === scope);
  const returns = own.filter(ts.isReturnStatement);
  const isPassedOn =
    returns.length > 0 &&
    returns.every(({ expression }) => expression !== undefined && implies(expression, true, isAnswer));
  const isThrown = own.some(
    (node) =>
      ts.isIfStatement(node) &&
      node.parent.parent === scope &&
      implies(node.expression, false, isAnswer) &&
      ts.isThrowStatement(lastOf(node.thenStatement)),
  );
  return {
    ranges: nodes.flatMap((node) => protectedBy(node, isAnswer)).map(toSpan),
    passes: isThrown ? 'throw' : isPassedOn ? 'false' : null,
  };
}

type IsAnswer = (node: ts.Node) => boolean;

/** Returns the code that a branching node runs only if the answer is true. */
function protectedBy(node: ts.Node, isAnswer: IsAnswer): readonly ts.TextRange[] {
  const branches = (condition: ts.Expression, whenTrue?: ts.TextRange, whenFalse?: ts.TextRange): ts.TextRange[] =>
    [
      implies(condition, true, isAnswer) ? whenTrue : undefined,
      implies(condition, false, isAnswer) ? whenFalse : undefined,
    ].filter((range) => range !== undefined);
  if (ts.isConditionalExpression(node)) return branches(node.condition, node.whenTrue, node.whenFalse);
  if (isOperation(node, ts.SyntaxKind.AmpersandAmpersandToken)) return branches(node.left, node.right);
  if (!ts.isIfStatement(node)) return [];
  const restIfLeaving = (branch?: ts.Statement): ts.TextRange | undefined =>
    branch !== undefined && leaves(branch) ? restAfter(node) : undefined;
  return [
    ...branches(node.expression, node.thenStatement, node.elseStatement),
    ...branches(node.expression, restIfLeaving(node.elseStatement), restIfLeaving(node.thenStatement)),
  ];
}

/** Whether the answer must be true if the condition has this truth value. */
function implies(condition: ts.Expression, truth: boolean, isAnswer: IsAnswer): boolean {
  if (isAnswer(condition)) return truth;
  if (ts.isParenthesizedExpression(condition)) return implies(condition.expression, truth, isAnswer);
  if (ts.isPrefixUnaryExpression(condition) && condition.operator === ts.SyntaxKind.ExclamationToken)
    return implies(condition.operand, !truth, isAnswer);
  if (!ts.isBinaryExpression(condition)) return false;
  const sides = [condition.left, condition.right].map((side) => implies(side, truth, isAnswer));
  const operator = condition.operatorToken.getText();
  if (operator === '&&' || operator === '||')
    return (operator === '&&') === truth ? sides.includes(true) : !sides.includes(false);
  const literal = condition.right.getText();
  if (!/^[=!]==?$/.test(operator) || (literal !== 'true' && literal !== 'false')) return false;
  return implies(condition.left, (operator.startsWith('=') === truth) === (literal === 'true'), isAnswer);
}

/** Returns the variable that holds the value, unless it is assigned again. */
function constantOf(value: ts.Node, nodes: readonly ts.Node[]): string | null {
  if (!ts.isVariableDeclaration(value.parent) || !ts.isIdentifier(value.parent.name)) return null;
  const name = value.parent.name.text;
  const isChanged = nodes.some(
    (node) =>
      ts.isBinaryExpression(node) &&
      /^(?:\|\||&&|\?\?)?=$/.test(node.operatorToken.getText()) &&
      node.left.getText() === name,
  );
  return isChanged ? null : name;
}

function isReturned(node: ts.Node): boolean {
  return ts.isReturnStatement(node.parent) || (ts.isArrowFunction(node.parent) && node.parent.body === node);
}

function isOperation(node: ts.Node, kind: ts.SyntaxKind): node is ts.BinaryExpression {
  return ts.isBinaryExpression(node) && node.operatorToken.kind === kind;
}

function leaves(statement: ts.Statement): boolean {
  const last = lastOf(statement);
  return ts.isReturnStatement(last) || ts.isThrowStatement(last) || ts.isBreakOrContinueStatement(last);
}

function lastOf(statement: ts.Statement): ts.Statement {
  return ts.isBlock(statement) ? (statement.statements.at(-1) ?? statement) : statement;
}

/** Returns the rest of the block after a statement. */
function restAfter(statement: ts.Node): ts.TextRange {
  return { pos: statement.end, end: ts.isIfStatement(statement.parent) ? statement.end : statement.parent.end };
}

function outermost(node: ts.Node): ts.Node {
  return ts.isParenthesizedExpression(node.parent) ? outermost(node.parent) : node;
}

function descendants(root: ts.Node): readonly ts.Node[] {
  const nodes = [root];
  for (const node of nodes) node.forEachChild((child) => void nodes.push(child));
  return nodes;
}
