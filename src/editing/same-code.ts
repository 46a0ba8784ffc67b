import { ts } from '../core/typescript.js';
import { checksumOf, isChecksum } from '../workspace/checksum.js';
import { toLintedText } from '../workspace/eslint.js';
import type { Workspace } from '../workspace/workspace.js';
import { withoutLintHeader } from './lint-header.js';

/**
 * Whether two texts of a file differ at most in what formatters change: white space, quotes, semicolons, trailing commas, and brackets
 * and bars that say nothing. Of what is not TypeScript or JavaScript, just line ends.
 */
export function isSameCode(file: string, one: string, other: string): boolean {
  const [a, b] = [withoutLintHeader(withLf(one)), withoutLintHeader(withLf(other))];
  if (a === b) return true;
  return /\.[jt]s$/.test(file) && lettersOf(a) === lettersOf(b) && tokensOf(a).join('\n') === tokensOf(b).join('\n');
}

/** Formatters keep letters and digits. Nearly every edit changes some, and is then seen without parsing. */
function lettersOf(text: string): string {
  return text.replace(/\W+/g, '');
}

/** Whether a text is the one that the record of generated code has, as a text or as its checksum. */
export function isAsRecorded(file: string, recorded: string, text: string): boolean {
  return isChecksum(recorded) ? checksumOf(text) === recorded : isSameCode(file, recorded, text);
}

/** Like `isAsRecorded`, for a file outside the runtime. The record has its text without the fixes of the project's ESLint. */
export function isUnedited(
  { workspace, file }: { readonly workspace: Workspace; readonly file: string },
  recorded: string,
  text: string,
): boolean {
  if (isAsRecorded(file, recorded, text)) return true;
  return !isChecksum(recorded) && isSameCode(file, toLintedText(workspace, file, recorded), text);
}

export function withLf(text: string): string {
  return text.replaceAll('\r\n', '\n');
}

/** The tokens, with the comments before them, and between `<` and `>` what belongs together: brackets that group something else are seen by that. */
function tokensOf(text: string): readonly string[] {
  const source = ts.createSourceFile('file.ts', text, ts.ScriptTarget.Latest, true, ts.ScriptKind.TS);
  const tokens: string[] = [];
  const read = (node: ts.Node): void => {
    const children = node.getChildren(source).filter((child) => !ts.isJSDoc(child)); // it is in the white space before a token as well
    if (ts.isParenthesizedExpression(node) || node.kind === ts.SyntaxKind.SyntaxList) return children.forEach(read);
    // In a style without semicolons, one stands before a line that begins with a bracket.
    if (ts.isEmptyStatement(node)) return children.forEach(read);
    if (children.length > 0) {
      tokens.push('<');
      children.forEach(read);
      tokens.push('>');
      return;
    }
    const comment = text.slice(node.getFullStart(), node.getStart(source)).replace(/\s+/g, ' ').trim();
    const token = isSpare(node, source)
      ? ''
      : ts.isStringLiteral(node)
        ? JSON.stringify(node.text)
        : node.getText(source);
    tokens.push(...[comment, token].filter((part) => part !== ''));
  };
  read(source);
  return tokens;
}

/** What a formatter may add and take away. */
function isSpare(node: ts.Node, source: ts.SourceFile): boolean {
  const { parent } = node;
  switch (node.kind) {
    case ts.SyntaxKind.SemicolonToken:
      return true;
    case ts.SyntaxKind.OpenParenToken:
    case ts.SyntaxKind.CloseParenToken:
      return ts.isParenthesizedExpression(parent) || ts.isArrowFunction(parent);
    case ts.SyntaxKind.CommaToken:
      return /^,\s*(?:\/\/.*\s*)*[)\]}>]/.test(source.text.slice(node.getStart(source)));
    case ts.SyntaxKind.BarToken:
      return ts.isUnionTypeNode(parent) && node.end <= (parent.types[0]?.getStart(source) ?? 0);
    default:
      return false;
  }
}
