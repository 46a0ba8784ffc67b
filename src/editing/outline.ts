/** Indexes of a syntax tree, for rules that would otherwise walk it again for each finding. */
import { oncePerObject, oncePerPair } from '../core/memo.js';
import { ts } from '../core/typescript.js';
import { isAssignment, walk } from './ast.js';

const { LastToken } = ts.SyntaxKind;

/** Returns a memoized function that lists the outermost wanted nodes below a node, in source order. Tokens are skipped. */
export function outlineOf(
  isWanted: (node: ts.Node) => boolean,
  isSkipped: (node: ts.Node) => boolean = () => false,
): (root: ts.Node) => readonly ts.Node[] {
  return oncePerObject((root: ts.Node) => {
    const found: ts.Node[] = [];
    const visit = (node: ts.Node): void => {
      if (node.kind <= LastToken || isSkipped(node)) return;
      if (isWanted(node)) found.push(node);
      else node.forEachChild(visit);
    };
    root.forEachChild(visit);
    return found;
  });
}

/** Returns each `a = b` and `a += b` in a node, in source order. */
export const assignmentsOf = oncePerObject((root: ts.Node): readonly ts.BinaryExpression[] => {
  const found: ts.BinaryExpression[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isBinaryExpression(node) && isAssignment(node)) found.push(node);
  };
  visit(root);
  walk(root, visit);
  return found;
});

/** Returns the values that are assigned in a node to the target with this text. */
export const assignedTo = oncePerPair((root: ts.Node, target: string): readonly ts.Expression[] =>
  root.getText().includes(target)
    ? assignmentsOf(root)
        .filter(({ left }) => left.getText() === target)
        .map(({ right }) => right)
    : [],
);
