/** Puts a snippet's `store` under the conditions and loops that lie between the write and its publish. */
import { ts } from '../../../../core/typescript.js';
import { isFunctionNode, isInside, isStatementList, statementOf } from '../../../../editing/ast.js';
import { declaredNames, referencedNames } from '../../../../editing/scope.js';
import { alwaysExits } from '../../reading/values/exits.js';

/** Returns the lines for `store`. A comment says what they cannot show. */
export function withConditions(store: string, publish: ts.Node, write: ts.Node): readonly string[] {
  let lines: readonly string[] = [store];
  const used = new Set(referencedNames(publish));
  const comments = new Set<string>();
  const enclose = (head: string, reads: ts.Node): void => {
    lines = [`${head} {`, ...lines.map((line) => `  ${line}`), '}'];
    for (const name of referencedNames(reads)) used.add(name);
  };
  for (let node = publish; !isInside(write, node) && !ts.isSourceFile(node); node = node.parent) {
    const { parent } = node;
    const test = findTest(node);
    if (test !== null) enclose(renderIf(test.condition, test.holds), test.condition);
    else if (ts.isIterationStatement(parent, false) && !ts.isDoStatement(parent) && parent.statement === node)
      enclose(parent.getText().slice(0, node.pos - parent.getStart()), parent);
    else if (isFunctionNode(node) || ts.isCaseBlock(node) || ts.isCatchClause(node) || ts.isDoStatement(node))
      comments.add('// Store it only if, and as often as, the publish runs today.');
    const earlier = isStatementList(parent) ? parent.statements : [];
    for (const each of earlier.filter(({ pos, end }) => pos >= write.end && end <= node.pos).toReversed()) {
      if (ts.isIfStatement(each) && alwaysExits(each.thenStatement))
        enclose(renderIf(each.expression, false), each.expression);
      for (const name of declaredNames(each).filter((declared) => used.has(declared)))
        comments.add(`// '${name}' is declared after the write, and has to move before this 'store'.`);
    }
  }
  if (isConditional(write, publish)) comments.add('// Runs without this write still need their publish.');
  return [...comments, ...lines];
}

/** Returns the condition that decides whether a node runs, and the value that it then has. */
function findTest(node: ts.Node): { readonly condition: ts.Expression; readonly holds: boolean } | null {
  const { parent } = node;
  if (ts.isIfStatement(parent) && parent.expression !== node)
    return { condition: parent.expression, holds: parent.thenStatement === node };
  if (ts.isConditionalExpression(parent) && parent.condition !== node)
    return { condition: parent.condition, holds: parent.whenTrue === node };
  if (!ts.isBinaryExpression(parent) || parent.right !== node) return null;
  const operator = parent.operatorToken.getText();
  return operator === '&&' || operator === '||' ? { condition: parent.left, holds: operator === '&&' } : null;
}

function renderIf(condition: ts.Expression, holds: boolean): string {
  if (holds) return `if (${condition.getText()})`;
  const isNegated = ts.isPrefixUnaryExpression(condition) && condition.operator === ts.SyntaxKind.ExclamationToken;
  return isNegated ? `if (${condition.operand.getText()})` : `if (!(${condition.getText()}))`;
}

/** True if the write's statement is on a branch that the publish is not on. */
function isConditional(write: ts.Node, publish: ts.Node): boolean {
  const branch = ts.findAncestor(statementOf(write)?.statement, (node) =>
    isInside(publish, node) ? 'quit' : findTest(node) !== null,
  );
  return branch !== undefined;
}
