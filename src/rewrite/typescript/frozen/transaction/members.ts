/** The fields of a class, and the edits that add a parameter or an argument. */
import { ts } from '../../../../core/typescript.js';
import type { EditSet } from '../../../../editing/edits.js';
import { enclosingClass, unwrap } from '../../../../editing/ast.js';
import { indentAt } from '../../../../editing/style.js';

export type Field = ts.ParameterDeclaration | ts.PropertyDeclaration;

/** Returns the fields of a class, also those that are parameters of its constructor. */
export function fieldsOf(owner: ts.ClassDeclaration | null): readonly Field[] {
  return (owner?.members ?? ([] as readonly ts.ClassElement[])).flatMap((member): readonly Field[] => {
    if (ts.isPropertyDeclaration(member)) return [member];
    const parameters = ts.isConstructorDeclaration(member) ? member.parameters : [];
    return parameters.filter((parameter) => ts.isParameterPropertyDeclaration(parameter, member));
  });
}

/** Returns the declaration of `this.x`, or null for any other expression. */
export function fieldOf(expression: ts.Expression): Field | null {
  const node = unwrap(expression);
  if (!ts.isPropertyAccessExpression(node) || node.expression.kind !== ts.SyntaxKind.ThisKeyword) return null;
  return fieldsOf(enclosingClass(node)).find(({ name }) => name.getText() === node.name.text) ?? null;
}

/** Adds to a list of parameters or arguments, on a line of its own if the list has such lines. */
export function appendTo(edits: EditSet, file: string, list: ts.NodeArray<ts.Node>, added: string): void {
  const { text, style } = edits.open(file);
  const last = list.at(-1);
  if (last === undefined) return edits.insert(file, list.pos, added);
  const hasLines = list.some((each) => text.slice(each.pos, each.getStart()).includes('\n'));
  edits.insert(file, last.end, hasLines ? `,${style.eol}${indentAt(text, last.getStart())}${added}` : `, ${added}`);
}
