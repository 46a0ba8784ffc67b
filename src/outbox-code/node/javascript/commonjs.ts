import { ts } from '../../../core/typescript.js';
import { applyTextEdits, type TextEdit } from './edits.js';

/** Turns an ES module into plain CommonJS. Templates have named exports only, or nothing but one `export *`, and no cycles of imports. */
export function toCommonJs(text: string): string {
  const source = ts.createSourceFile('template.js', text, ts.ScriptTarget.Latest, true, ts.ScriptKind.JS);
  const names = source.statements.flatMap(exportedNames);
  const body = applyTextEdits(text, source.statements.flatMap(editsOf)).trim();
  return `'use strict';\n\n${body}\n${names.length === 0 ? '' : `\nmodule.exports = { ${names.join(', ')} };\n`}`;
}

function editsOf(statement: ts.Statement): readonly TextEdit[] {
  const replace = (text: string): TextEdit[] => [{ start: statement.getStart(), end: statement.end, text }];
  if (ts.isImportDeclaration(statement)) return replace(toRequire(statement));
  if (ts.isExportDeclaration(statement)) {
    const from = statement.moduleSpecifier?.getText();
    if (statement.exportClause === undefined) return replace(`module.exports = require(${from ?? ''});`);
    return replace(from === undefined ? '' : `const ${toPattern(specifiersOf(statement))} = require(${from});`);
  }
  const keyword = exportKeyword(statement);
  return keyword === undefined ? [] : [{ start: keyword.getStart(), end: keyword.end + 1, text: '' }];
}

function toRequire({ importClause, moduleSpecifier }: ts.ImportDeclaration): string {
  const call = `require(${moduleSpecifier.getText()});`;
  const bindings = importClause?.namedBindings;
  const targets = [
    ...(importClause?.name === undefined ? [] : [importClause.name.text]),
    ...(bindings === undefined
      ? []
      : [ts.isNamespaceImport(bindings) ? bindings.name.text : toPattern(bindings.elements)]),
  ];
  return targets.length === 0 ? call : targets.map((target) => `const ${target} = ${call}`).join('\n');
}

function toPattern(specifiers: readonly (ts.ImportSpecifier | ts.ExportSpecifier)[]): string {
  const names = specifiers.map(({ propertyName, name }) =>
    propertyName ? `${propertyName.text}: ${name.text}` : name.text,
  );
  return `{ ${names.join(', ')} }`;
}

function specifiersOf({ exportClause }: ts.ExportDeclaration): readonly ts.ExportSpecifier[] {
  return exportClause !== undefined && ts.isNamedExports(exportClause) ? exportClause.elements : [];
}

function exportKeyword(statement: ts.Statement): ts.Modifier | undefined {
  const modifiers = ts.canHaveModifiers(statement) ? ts.getModifiers(statement) : undefined;
  return modifiers?.find(({ kind }) => kind === ts.SyntaxKind.ExportKeyword);
}

function exportedNames(statement: ts.Statement): readonly string[] {
  if (ts.isExportDeclaration(statement))
    return specifiersOf(statement).map(({ propertyName, name }) =>
      propertyName && !statement.moduleSpecifier ? `${name.text}: ${propertyName.text}` : name.text,
    );
  if (exportKeyword(statement) === undefined) return [];
  if (ts.isVariableStatement(statement))
    return statement.declarationList.declarations.map(({ name }) => name.getText());
  return (ts.isFunctionDeclaration(statement) || ts.isClassDeclaration(statement)) && statement.name
    ? [statement.name.text]
    : [];
}
