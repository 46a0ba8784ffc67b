import { ts } from '../../core/typescript.js';
import { applyTextEdits, type TextEdit } from './javascript/edits.js';

/**
 * Without `strictNullChecks`, the compiler widens an inferred `null` or `undefined` to `any`, which `noImplicitAny` rejects.
 * This gives such values their type.
 */
export function withTypedNulls(text: string): string {
  const edits: TextEdit[] = [];
  const visit = (node: ts.Node): void => {
    ts.forEachChild(node, visit);
    const isNull = node.kind === ts.SyntaxKind.NullKeyword;
    const isUndefined = ts.isVoidExpression(node) || (ts.isIdentifier(node) && node.text === 'undefined');
    if ((isNull || isUndefined) && isInferred(node))
      edits.push({ start: node.end, end: node.end, text: isNull ? ' as null' : ' as undefined' });
  };
  visit(ts.createSourceFile('template.ts', text, ts.ScriptTarget.Latest, true, ts.ScriptKind.TS));
  return applyTextEdits(text, edits);
}

/** Whether a value is what an arrow function without a return type returns, or a field of a variable without a type. */
function isInferred({ parent }: ts.Node): boolean {
  if (ts.isArrowFunction(parent)) return parent.type === undefined;
  if (!ts.isPropertyAssignment(parent)) return false;
  const holder = parent.parent.parent;
  return ts.isVariableDeclaration(holder) && holder.type === undefined;
}
