import { sourceOf, type PhpNode, type PhpTree } from './syntax.js';

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', r: '\r', t: '\t' };

/** Returns the value of a literal piece of a string, or null if the node is an interpolated expression. */
export function literalText(tree: PhpTree, node: PhpNode): string | null {
  const text = sourceOf(tree, node);
  switch (node.type) {
    case 'string':
      return text.slice(text.indexOf("'") + 1, -1).replace(/\\([\\'])/g, '$1');
    case 'string_content':
    case 'nowdoc_body':
      return text;
    case 'escape_sequence':
      return ESCAPES[text.slice(1)] ?? text.slice(1);
    default:
      return null;
  }
}

/** Returns the operands of `a . b . c`, without recursion. */
export function concatenationParts(node: PhpNode): readonly PhpNode[] {
  const parts: PhpNode[] = [];
  let left = node;
  while (left.type === 'binary_expression' && left.children[1]?.type === '.' && left.children[2] !== undefined) {
    parts.push(left.children[2]);
    left = left.children[0] as PhpNode;
  }
  return [left, ...parts.reverse()];
}
