/**
 * Names a place in a file by the classes and functions around it, such as `src/orders.ts#OrderService.place`. Unlike a
 * line number, that name survives edits, so an undo can find the place again.
 */
import { ts } from '../../../core/typescript.js';
import { findFunction, isFunctionNode, lineOf, nodeAt, walk } from '../../../editing/ast.js';

/**
 * Returns the names of the classes and functions around a node, outermost first. Unlike a position, they survive edits.
 */
export function namesAround(node: ts.Node | undefined): readonly string[] {
  if (node === undefined) return [];
  const name = nameOf(node);
  return [...namesAround(node.parent), ...(name === undefined ? [] : [name])];
}

/**
 * Returns the name of a class or function, or of what an anonymous function is assigned to. Undefined if it has none.
 */
function nameOf(node: ts.Node): string | undefined {
  if (ts.isConstructorDeclaration(node)) return 'constructor';
  if (ts.isClassLike(node) || ts.isInterfaceDeclaration(node) || ts.isMethodSignature(node))
    return node.name?.getText();
  if (!isFunctionNode(node)) return undefined;
  const { parent } = node;
  if (node.name !== undefined) return node.name.getText();
  if (ts.isBinaryExpression(parent)) return parent.left.getText();
  if (ts.isVariableDeclaration(parent) || ts.isPropertyAssignment(parent) || ts.isPropertyDeclaration(parent))
    return parent.name.getText();
  // `router.post('/orders', …)`, outside of any function.
  const isTopLevel = ts.isCallExpression(parent) && ts.findAncestor(parent, isFunctionNode) === undefined;
  if (!isTopLevel) return undefined;
  return `${parent.expression.getText()}(${parent.arguments.find(ts.isStringLiteralLike)?.text ?? ''})`;
}

/** Returns for each line the innermost named class or function that it belongs to. */
export function ownersOfLines(source: ts.SourceFile): readonly string[] {
  const owners = source.text.split('\n').map(() => '');
  walk(source, (node) => {
    if (nameOf(node) === undefined) return;
    const last = source.getLineAndCharacterOfPosition(node.end).line;
    owners.fill(namesAround(node).join('.'), lineOf(node) - 1, last + 1);
  });
  return owners;
}

/** Returns the innermost node at the first character of a line that is no white space. */
export function nodeAtLine(source: ts.SourceFile, line: number): ts.Node {
  const start = source.text.split('\n', line).reduce((sum, each) => sum + each.length + 1, 0);
  const offset = start + Math.max(0, source.text.slice(start).search(/\S/));
  const rest = source.text.slice(offset).split('\n', 1)[0]?.trimEnd() ?? '';
  // A line such as `const save = async (order) => {` belongs to the function that begins in it.
  const end = offset + rest.length - 1;
  const begun = rest.endsWith('{') || rest.endsWith('=>') ? findFunction(source, { start: end, end }) : null;
  return begun !== null && begun.getStart() >= offset ? begun : nodeAt(source, offset);
}

/** Identifies the function around a node, across versions of its file. */
export function placeOf(node: ts.Node): string {
  return `${node.getSourceFile().fileName}#${namesAround(node).join('.')}`;
}
