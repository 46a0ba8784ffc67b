import { readFileSync } from 'node:fs';
import { globSync } from 'tinyglobby';
import ts from 'typescript';
import * as codeRules from '../../src/check/code-rules.js';

/** These files only describe ids. */
const CATALOGUES = ['src/cli/explain/**', 'src/check/code-rules.ts'];

/** Returns the strings that the tool and the Node runtime use as values, and the ids of the rules of `check` that they name. */
export function findRaisedIds(): ReadonlySet<string> {
  const ruleIds = new Map(Object.entries(codeRules).flatMap(([name, rule]) => ('id' in rule ? [[name, rule.id]] : [])));
  const raised = new Set<string>();
  const visit = (node: ts.Node): void => {
    if (ts.isImportDeclaration(node) || ts.isTypeNode(node)) return;
    if (ts.isStringLiteral(node) && isValue(node)) raised.add(node.text);
    if (ts.isIdentifier(node) && ruleIds.has(node.text)) raised.add(ruleIds.get(node.text));
    node.forEachChild(visit);
  };
  for (const file of globSync('{src,packages/runtime/src}/**/*.ts', { ignore: CATALOGUES }))
    visit(ts.createSourceFile(file, readFileSync(file, 'utf8'), ts.ScriptTarget.Latest, true));
  return raised;
}

/** A key, a comparison and a list only mention an id, unless a function is called with that list. */
function isValue(literal: ts.StringLiteral): boolean {
  const { parent } = literal;
  if (ts.isPropertyAssignment(parent)) return parent.initializer === literal;
  if (ts.isBinaryExpression(parent)) return !['===', '!=='].includes(parent.operatorToken.getText());
  return ts.isArrayLiteralExpression(parent) ? ts.isCallExpression(parent.parent) : !ts.isCaseClause(parent);
}
