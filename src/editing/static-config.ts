import { ts } from '../core/typescript.js';
import { isObject, type JsonObject } from '../workspace/json.js';
import { unwrap } from './ast.js';

/** Reads a configuration that is code without running it. Returns null unless it exports an object of plain values. */
export function readStaticConfig(file: string, text: string): JsonObject | null {
  const { statements } = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const declarations = statements.filter(ts.isVariableStatement).flatMap((each) => each.declarationList.declarations);
  const [last, other] = statements.filter(
    (each) =>
      !ts.isVariableStatement(each) &&
      !ts.isImportDeclaration(each) &&
      !(ts.isExpressionStatement(each) && ts.isStringLiteral(each.expression)),
  );
  const exported = last === undefined || other !== undefined ? undefined : exportedBy(last);
  const named = declarations.find(({ name }) => name.getText() === exported?.getText())?.initializer ?? exported;
  const value = named === undefined ? undefined : valueOf(named);
  return isObject(value) ? value : null;
}

/** Returns the expression that a configuration exports, also through a variable. */
export function findExportedConfig(file: string, text: string): ts.Expression | undefined {
  const { statements } = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const [exported] = statements.flatMap((each) => exportedBy(each) ?? []);
  const declarations = statements.filter(ts.isVariableStatement).flatMap((each) => each.declarationList.declarations);
  const value = declarations.find(({ name }) => name.getText() === exported?.getText())?.initializer ?? exported;
  return value && unwrap(value);
}

function exportedBy(statement: ts.Statement): ts.Expression | undefined {
  if (ts.isExportAssignment(statement)) return statement.expression;
  if (!ts.isExpressionStatement(statement) || !ts.isBinaryExpression(statement.expression)) return undefined;
  return statement.expression.left.getText() === 'module.exports' ? statement.expression.right : undefined;
}

function valueOf(expression: ts.Expression): unknown {
  const node = unwrap(expression);
  if (ts.isStringLiteralLike(node)) return node.text;
  if (ts.isNumericLiteral(node)) return Number(node.text);
  if (node.kind === ts.SyntaxKind.TrueKeyword) return true;
  if (node.kind === ts.SyntaxKind.FalseKeyword) return false;
  if (!ts.isObjectLiteralExpression(node)) return undefined;
  const entries = node.properties.map((each) =>
    ts.isPropertyAssignment(each) && (ts.isIdentifier(each.name) || ts.isStringLiteral(each.name))
      ? ([each.name.text, valueOf(each.initializer)] as const)
      : (['', undefined] as const),
  );
  return entries.every(([, value]) => value !== undefined) ? Object.fromEntries(entries) : undefined;
}
