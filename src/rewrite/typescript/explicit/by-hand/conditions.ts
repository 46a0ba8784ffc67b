/**
 * Reads the conditions under which code runs, so that those of a `store`, its `send` and an earlier version of its
 * publish can be compared. `if (!a || b) return;` gives the code after it two: `a` holds, and `b` does not.
 */
import { ts } from '../../../../core/typescript.js';
import { isStatementList, unwrap } from '../../../../editing/ast.js';
import { findVariable, identifiersIn, isLocalName } from '../../../../editing/scope.js';
import type { Quote } from '../../../engine/hand-task.js';
import { alwaysExits } from '../../reading/values/exits.js';

export interface Condition {
  /** An expression, a `case` or a `catch`. */
  readonly node: ts.Node;
  readonly holds: boolean;
  /** Its source without spaces, with `!==` as `===`. */
  readonly text: string;
  /** The statement that leaves if it is not met. Null if such a run goes on. */
  readonly exit: ts.Statement | null;
}

/** Returns the conditions of a node in its file, innermost first. */
export function listConditions(node: ts.Node): readonly Condition[] {
  const conditions: Condition[] = [];
  for (let each = node; !ts.isSourceFile(each); each = each.parent) {
    const { parent, pos } = each;
    conditions.push(...readBranch(each));
    const earlier = isStatementList(parent) ? parent.statements.filter(({ end }) => end <= pos) : [];
    conditions.push(...earlier.toReversed().flatMap(readExit));
  }
  return conditions;
}

function readBranch(node: ts.Node): readonly Condition[] {
  const { parent } = node;
  if (ts.isCatchClause(node)) return [{ node, holds: true, text: 'catch', exit: null }];
  if (ts.isCaseClause(node)) return [{ node, holds: true, text: `case${compact(node.expression)}`, exit: null }];
  if (ts.isIfStatement(parent) && parent.expression !== node) {
    const other = parent.thenStatement === node ? parent.elseStatement : parent.thenStatement;
    return split(parent.expression, parent.thenStatement === node, alwaysExits(other) ? (other ?? null) : null);
  }
  if (ts.isConditionalExpression(parent) && parent.condition !== node)
    return split(parent.condition, parent.whenTrue === node, null);
  if (!ts.isBinaryExpression(parent) || parent.right !== node) return [];
  const operator = parent.operatorToken.getText();
  return operator === '&&' || operator === '||' ? split(parent.left, operator === '&&', null) : [];
}

/** Returns what holds after a statement that may leave. */
function readExit(statement: ts.Statement): readonly Condition[] {
  if (!ts.isIfStatement(statement)) return [];
  const { expression, thenStatement, elseStatement } = statement;
  if (alwaysExits(thenStatement))
    return [
      ...split(expression, false, thenStatement),
      ...(elseStatement === undefined ? [] : readExit(elseStatement)),
    ];
  return elseStatement !== undefined && alwaysExits(elseStatement) ? split(expression, true, elseStatement) : [];
}

function split(written: ts.Expression, holds: boolean, exit: Condition['exit']): readonly Condition[] {
  const node = unwrap(written);
  if (isNegation(node)) return split(node.operand, !holds, exit);
  const value = findNamedTest(node);
  if (value !== undefined) return split(value, holds, exit);
  if (!ts.isBinaryExpression(node)) return [{ node, holds, text: compact(node), exit }];
  const { left, right } = node;
  const operator = node.operatorToken.getText();
  if (operator === (holds ? '&&' : '||')) return [...split(left, holds, exit), ...split(right, holds, exit)];
  if (!/^[!=]==?$/.test(operator)) return [{ node, holds, text: compact(node), exit }];
  return [{ node, holds: holds === operator.startsWith('='), text: `${compact(left)}===${compact(right)}`, exit }];
}

function isNegation(node: ts.Node): node is ts.PrefixUnaryExpression {
  return ts.isPrefixUnaryExpression(node) && node.operator === ts.SyntaxKind.ExclamationToken;
}

/** Returns `a && b` for `isDue` after `const isDue = a && b`. */
function findNamedTest(node: ts.Expression): ts.Expression | undefined {
  const variable = ts.isIdentifier(node) ? findVariable(node, node.text) : null;
  if (variable === null || !ts.isVariableDeclaration(variable) || variable.initializer === undefined) return undefined;
  const value = unwrap(variable.initializer);
  const isConstant = (variable.parent.flags & ts.NodeFlags.Const) !== 0 && variable.end <= node.pos;
  return isConstant && (ts.isBinaryExpression(value) || isNegation(value)) ? value : undefined;
}

function compact(node: ts.Node): string {
  return node
    .getText()
    .replace(/\s+|\?(?=\.)|,(?=\s*[)\]}])/g, '')
    .replaceAll('"', "'");
}

/** Returns those of `wanted` that `given` lacks. A condition may have other names for its local variables there. */
export function listMissing(wanted: readonly Condition[], given: readonly Condition[]): readonly Condition[] {
  const isAmong = (one: Condition, all: readonly Condition[]): boolean =>
    all.some(({ text, holds }) => text === one.text && holds === one.holds);
  const spare = given.filter((each) => !isAmong(each, wanted)).map(toShape);
  return wanted.filter((each) => {
    if (isAmong(each, given)) return false;
    const at = spare.indexOf(toShape(each));
    if (at >= 0) spare.splice(at, 1);
    return at < 0;
  });
}

function toShape({ node, text, holds }: Condition): string {
  const locals = new Set(
    identifiersIn(node)
      .filter(isLocalName)
      .map((name) => name.text),
  );
  return `${String(holds)} ${text.replace(/(?<![.'\w$])[\w$]+/g, (word) => (locals.has(word) ? '_' : word))}`;
}

/** Words a condition as the end of "It runs only …". */
export function describeCondition({ node, holds }: Condition, quote: Quote = (source) => `'${source}'`): string {
  if (ts.isCatchClause(node)) return `in a ${quote('catch')}`;
  if (ts.isCaseClause(node)) return `in ${quote(`case ${node.expression.getText()}`)}`;
  const isUnequal = ts.isBinaryExpression(node) && node.operatorToken.getText().startsWith('!');
  return `if ${quote(node.getText().replace(/\s+/g, ' '))} is ${String(holds !== isUnequal)}`;
}
