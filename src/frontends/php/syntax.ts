import type { Range } from '../../ir/facts.js';

/** A node of tree-sitter's PHP grammar, as plain data. Offsets are UTF-16 code units. */
export interface PhpNode extends Range {
  /** The grammar's name for it, such as `member_call_expression`. An operator's type is its text. */
  readonly type: string;
  /** Its role in its parent, such as `object` or `arguments`. */
  readonly field: string | null;
  /** Named nodes and operators. No punctuation, keywords or comments; none for a variable or a qualified name. */
  readonly children: readonly PhpNode[];
  readonly parent: PhpNode | null;
}

export interface PhpTree {
  readonly text: string;
  readonly root: PhpNode;
  readonly comments: readonly Range[];
  /** Where the text does not parse. The rest of the tree is still usable. */
  readonly errors: readonly Range[];
}

/** Returns the first child in a field. */
export function fieldOf(node: PhpNode, field: string): PhpNode | undefined {
  return node.children.find((child) => child.field === field);
}

export function childOfType(node: PhpNode, type: string): PhpNode | undefined {
  return node.children.find((child) => child.type === type);
}

export function childrenOfType(node: PhpNode | undefined, type: string): readonly PhpNode[] {
  return node?.children.filter((child) => child.type === type) ?? [];
}

export function sourceOf({ text }: Pick<PhpTree, 'text'>, range: Range | undefined): string {
  return range === undefined ? '' : text.slice(range.start, range.end);
}

/** Visits a node and its descendants in source order. Returning false skips a node's children. */
export function visitNodes(root: PhpNode, visit: (node: PhpNode) => boolean | void): void {
  const pending = [root];
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    if (visit(node) === false) continue;
    for (let index = node.children.length - 1; index >= 0; index -= 1) pending.push(node.children[index] as PhpNode);
  }
}

/** Returns the innermost node that contains a range. */
export function nodeAt({ root }: PhpTree, { start, end }: Range): PhpNode {
  for (let node = root; ;) {
    const inner = node.children.find((child) => child.start <= start && end <= child.end);
    if (inner === undefined) return node;
    node = inner;
  }
}

/** Returns the doc comment directly before a declaration or statement, or an empty string. */
export function docCommentOf(tree: PhpTree, node: PhpNode): string {
  let end = node.start;
  while (end > 0 && tree.text.charCodeAt(end - 1) <= 32) end -= 1;
  const comment = tree.text.endsWith('*/', end) ? tree.comments.find((each) => each.end === end) : undefined;
  return comment !== undefined && tree.text.startsWith('/**', comment.start) ? sourceOf(tree, comment) : '';
}

/** Returns the line of an offset, from 1. */
export function lineOf({ text }: Pick<PhpTree, 'text'>, offset: number): number {
  let line = 1;
  for (let at = text.indexOf('\n'); at !== -1 && at < offset; at = text.indexOf('\n', at + 1)) line += 1;
  return line;
}
