import { ts } from '../../core/typescript.js';
import { walk } from '../../editing/ast.js';
import { parse } from '../../editing/edits.js';

const LOADER = /^(?:require(?:\.resolve)?|import|(?:jest|vi|mock)\.\w+)$/;

/** Returns each string that names a module: in an import, an export, a `require` or a mock. */
export function findModuleUses(file: string, text: string): readonly ts.StringLiteralLike[] {
  const uses: ts.StringLiteralLike[] = [];
  walk(parse(file, text), (literal) => {
    if (ts.isStringLiteralLike(literal) && namesModule(literal.parent)) uses.push(literal);
  });
  return uses;
}

function namesModule(parent: ts.Node): boolean {
  if (ts.isCallExpression(parent)) return LOADER.test(parent.expression.getText());
  const isDeclaration = ts.isImportDeclaration(parent) || ts.isExportDeclaration(parent);
  return isDeclaration || ts.isExternalModuleReference(parent) || ts.isImportTypeNode(parent.parent);
}
