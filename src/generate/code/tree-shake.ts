import { ts } from '../../core/typescript.js';

/** Returns a module with only some of its exports, and the declarations and imports that those use. It must have no side effects. */
export function keepExports(text: string, isWanted: (name: string) => boolean): string {
  const source = ts.createSourceFile('template.ts', text, ts.ScriptTarget.Latest, true, ts.ScriptKind.TS);
  const declarations = new Map(source.statements.map((each) => [declaredName(each), each]));
  const used = new Set(
    source.statements
      .filter((each) => each.getText().startsWith('export '))
      .map(declaredName)
      .filter(isWanted),
  );
  const visit = (node: ts.Node): void => {
    if (ts.isIdentifier(node) && isReference(node)) used.add(node.text);
    ts.forEachChild(node, visit);
  };
  // The loop also visits the names that it adds.
  for (const name of used) declarations.get(name)?.forEachChild(visit);
  const kept = source.statements.map((each) => {
    if (ts.isImportDeclaration(each)) return withUsedNames(each, used);
    return used.has(declaredName(each)) ? each.getFullText() : '';
  });
  return `${kept.join('').trim()}\n`;
}

function declaredName(statement: ts.Statement): string {
  if (ts.isVariableStatement(statement)) return statement.declarationList.declarations[0]?.name.getText() ?? '';
  return statement.getChildren().find(ts.isIdentifier)?.text ?? '';
}

function isReference(node: ts.Identifier): boolean {
  const { parent } = node;
  return ts.isShorthandPropertyAssignment(parent) || !('name' in parent && parent.name === node);
}

function withUsedNames(statement: ts.ImportDeclaration, used: ReadonlySet<string>): string {
  const bindings = statement.importClause?.namedBindings;
  const text = statement.getFullText();
  if (bindings === undefined || !ts.isNamedImports(bindings)) return text;
  const kept = bindings.elements.filter(({ name }) => used.has(name.text));
  if (kept.length === 0) return '';
  const names = kept.map((each) => each.getText()).join(', ');
  const list = kept.every(({ isTypeOnly }) => isTypeOnly)
    ? `type { ${names.replaceAll('type ', '')} }`
    : `{ ${names} }`;
  const line = text.replace(bindings.getText(), list);
  return line.trim().length <= 120
    ? line
    : text.replace(bindings.getText(), `{\n  ${names.replaceAll(', ', ',\n  ')},\n}`);
}
