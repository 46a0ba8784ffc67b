// No formatter breaks a comment, so a long one is what fails ESLint's max-len after Prettier has run.
import { ts } from '../core/typescript.js';

const COMMENT_LINE = /^([ \t]*)(\/\/ |\* |\/\*\* )(.*?)(\r?)$/;
/** Comments that tools read, and that would mean something else on two lines. */
const DIRECTIVE = /^\s*(?:eslint|prettier-|biome-|tslint:|istanbul |c8 |v8 |outboxify|@|#|NOSONAR|global )/;

/** Breaks comments that have a line to themselves and are wider than `width`. `isKept` exempts a line. */
export function wrapComments(
  file: string,
  text: string,
  width: number,
  isKept: (line: string) => boolean = () => false,
  tabWidth = 4,
): string {
  const isLong = (line: string): boolean => columns(line, tabWidth) > width && COMMENT_LINE.test(line) && !isKept(line);
  const lines = text.split('\n');
  if (!/\.[cm]?[jt]sx?$/.test(file) || !lines.some(isLong)) return text;
  const source = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  let end = -1;
  return lines
    .flatMap((line) => {
      const start = end + 1;
      end = start + line.length;
      return isLong(line) && isInComment(source, start + line.search(/\S/)) ? wrapLine(line, width, tabWidth) : line;
    })
    .join('\n');
}

/** Returns the width of a line as ESLint counts it. */
export function columns(line: string, tabWidth = 4): number {
  return line.replace(/\r$/, '').replaceAll('\t', ' '.repeat(tabWidth)).length;
}

/** A line of a template literal or of JSX text can look like a comment. A real one lies before a token. */
function isInComment(source: ts.SourceFile, position: number): boolean {
  let node: ts.Node | undefined = source;
  while (node !== undefined && !ts.isJsxText(node)) {
    if (position < node.getStart()) return true;
    node = node.getChildren().find((child) => position < child.end && !ts.isJSDoc(child));
  }
  return false;
}

function wrapLine(line: string, width: number, tabWidth: number): readonly string[] {
  const [, margin = '', mark = '', rest = '', cr = ''] = COMMENT_LINE.exec(line) ?? [];
  const isWholeBlock = mark === '/** ';
  const words = isWholeBlock ? rest.replace(/\s*\*\/$/, '') : rest;
  if (DIRECTIVE.test(words) || words.includes('*/') || (isWholeBlock && words === rest)) return [line];
  const prefix = margin + (isWholeBlock ? ' * ' : mark);
  const lines: string[] = [];
  for (const word of words.split(' ')) {
    const last = lines.at(-1);
    // A word that began a line could make it a directive.
    if (last !== undefined && (columns(`${last} ${word}`, tabWidth) <= width || DIRECTIVE.test(`${word} `)))
      lines[lines.length - 1] = `${last} ${word}`;
    else lines.push(prefix + word);
  }
  return (isWholeBlock ? [`${margin}/**`, ...lines, `${margin} */`] : lines).map((each) => each.trimEnd() + cr);
}
