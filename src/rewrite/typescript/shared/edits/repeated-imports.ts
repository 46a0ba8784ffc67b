/**
 * Removes duplicate imports from a file in which several rewrites have been merged.
 *
 * Each rewrite imports what it needs, such as `withOutbox`, so together they would declare a name twice.
 */
import { applyEdits } from '../../../../core/edit.js';
import { ts } from '../../../../core/typescript.js';
import { parse } from '../../../../editing/edits.js';
import type { Change } from '../../../../workspace/sink.js';

/** Keeps the first of the imports, `require`s and re-exports of each name. */
export function withoutRepeatedImports(change: Change): Change {
  const { file, after } = change;
  if (after === null || !/\.[cm]?[jt]sx?$/.test(file)) return change;
  const seen = new Set<string>();
  const edits = parse(file, after)
    .statements.flatMap(listNames)
    .flatMap((node) => {
      const key = `${node.kind} ${node.name.getText()}`;
      const isFirst = !seen.has(key);
      seen.add(key);
      if (isFirst) return [];
      const comma = /^\s*,/.exec(after.slice(node.end))?.[0] ?? '';
      return { file, start: node.getStart(), end: node.end + comma.length, text: '' };
    });
  return { ...change, after: applyEdits(after, edits) };
}

type Named = ts.ImportSpecifier | ts.ExportSpecifier | ts.BindingElement;

function listNames(statement: ts.Statement): readonly Named[] {
  if (ts.isImportDeclaration(statement)) {
    const names = statement.importClause?.namedBindings;
    return names !== undefined && ts.isNamedImports(names) ? names.elements : [];
  }
  if (ts.isExportDeclaration(statement)) {
    const names = statement.exportClause;
    return names !== undefined && ts.isNamedExports(names) ? names.elements : [];
  }
  if (!ts.isVariableStatement(statement)) return [];
  return statement.declarationList.declarations.flatMap(({ name, initializer }) => {
    const isRequire = initializer?.getText().startsWith('require(') === true;
    return isRequire && ts.isObjectBindingPattern(name) ? [...name.elements] : [];
  });
}
