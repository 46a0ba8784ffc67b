import { ts } from '../core/typescript.js';

const DIRECTIVE =
  /^\/[/*]+\s*(?:@ts-(?:expect-error|ignore)|(?:es|ox)lint-disable-next-line|tslint:disable-next-line|biome-ignore\s|deno-lint-ignore\s|prettier-ignore\s*(?:\*\/)?$|(?:istanbul|[cv]8) ignore (?:next|if|else))/;
/** A statement that takes the place of another in a loop awaits, too. */
const ONLY_AWAIT_IN_LOOP = /disable-next-line\s+no-await-in-loop\s*(?:$|--|\*\/)/;

/** Returns the comments before a statement from the first one that tells a compiler or linter about that statement. */
export function findDirectives(text: string, statement: ts.Node): readonly ts.CommentRange[] {
  const comments = ts.getLeadingCommentRanges(text, statement.pos) ?? [];
  const first = comments
    .map(({ pos, end }) => text.slice(pos, end))
    .findIndex((comment) => DIRECTIVE.test(comment) && !ONLY_AWAIT_IN_LOOP.test(comment));
  return first < 0 ? [] : comments.slice(first);
}
