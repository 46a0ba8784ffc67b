import { ts } from '../../core/typescript.js';
import type { Range } from '../../ir/facts.js';
import type { MarkedComment } from '../../ir/frontend.js';
import { findAnchor, listOffsets } from '../../ir/marked-comments.js';

/** Returns the comments that contain `mark`. The same text in a string, a pattern or JSX is none. */
export function findMarkedComments(source: ts.SourceFile, mark: string): readonly MarkedComment[] {
  const { text } = source;
  const comments = listOffsets(text, mark).flatMap((offset) => {
    const token = findToken(source, offset);
    if (offset >= token.getStart(source)) return [];
    const before = [ts.getTrailingCommentRanges(text, token.pos), ts.getLeadingCommentRanges(text, token.pos)];
    const found = before.flatMap((each) => each ?? []).find(({ pos, end }) => pos <= offset && offset < end);
    if (found === undefined) return [];
    const comment = { start: found.pos, end: found.end };
    const anchor = findAnchor(text, comment, { previous: token.pos, next: token.getStart(source) });
    return { ...comment, subject: anchor === null ? null : findSubject(findToken(source, anchor)) };
  });
  return [...new Map(comments.map((each) => [each.start, each])).values()];
}

/** Returns the token at an offset, or the one behind the blanks and comments there. */
function findToken(source: ts.SourceFile, offset: number): ts.Node {
  for (let node: ts.Node = source; ;) {
    const child: ts.Node | undefined = node.getChildren(source).find((each) => !ts.isJSDoc(each) && offset < each.end);
    if (child === undefined) return node;
    node = child;
  }
}

function findSubject(token: ts.Node): Range | null {
  const node = ts.findAncestor(
    token,
    (each) =>
      !ts.isSourceFile(each) &&
      ((ts.isStatement(each) && !ts.isBlock(each)) ||
        ts.isFunctionLike(each) ||
        ts.isClassElement(each) ||
        ts.isCaseClause(each) ||
        (ts.isPropertyAssignment(each) && hasFunction(each)) ||
        (ts.isCallExpression(each) && ts.isArrayLiteralExpression(each.parent))),
  );
  return node === undefined ? null : { start: node.getStart(), end: node.end };
}

function hasFunction(node: ts.Node): boolean {
  return ts.isFunctionLike(node) || ts.forEachChild(node, hasFunction) === true;
}
