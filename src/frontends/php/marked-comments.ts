import type { Range } from '../../ir/facts.js';
import type { MarkedComment } from '../../ir/frontend.js';
import { findAnchor } from '../../ir/marked-comments.js';
import { sourceOf, visitNodes, type PhpNode, type PhpTree } from './syntax.js';

const SUBJECT = /^(?!compound_)\w+_statement$|^(?:method|class)_declaration$|^function_definition$/;

/** Returns the comments that contain `mark`. */
export function findMarkedComments(tree: PhpTree, mark: string): readonly MarkedComment[] {
  const code = tree.comments.reduce(
    (text, { start, end }) => text.slice(0, start) + ' '.repeat(end - start) + text.slice(end),
    tree.text,
  );
  return tree.comments
    .filter((comment) => sourceOf(tree, comment).includes(mark))
    .map((comment) => {
      const previous = code.slice(0, comment.start).trimEnd().length;
      const next = code.length - code.slice(comment.end).trimStart().length;
      const anchor = findAnchor(tree.text, comment, { previous, next });
      return { ...comment, subject: anchor === null ? null : findSubject(tree.root, anchor) };
    });
}

function findSubject(root: PhpNode, offset: number): Range | null {
  let subject: Range | null = null;
  visitNodes(root, ({ type, start, end }) => {
    if (offset < start || end <= offset) return false;
    if (SUBJECT.test(type)) subject = { start, end };
    return true;
  });
  return subject;
}
