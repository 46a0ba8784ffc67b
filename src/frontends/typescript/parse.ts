import { ts } from '../../core/typescript.js';
import { isDeclaration } from '../../workspace/paths.js';

const KINDS: Readonly<Record<string, ts.ScriptKind>> = {
  ts: ts.ScriptKind.TS,
  mts: ts.ScriptKind.TS,
  cts: ts.ScriptKind.TS,
  tsx: ts.ScriptKind.TSX,
  js: ts.ScriptKind.JS,
  mjs: ts.ScriptKind.JS,
  cjs: ts.ScriptKind.JS,
  jsx: ts.ScriptKind.JSX,
};

/** Whether a file is one of those that run. */
export function isScript(file: string): boolean {
  return /\.[cm]?[jt]sx?$/.test(file) && !isDeclaration(file);
}

/** Comments that give types in JavaScript. They cost time: elsewhere they are not parsed. */
const TYPED_BY_COMMENTS = /@(?:param|type|typedef|returns?|prop|property)\s*\{/;

/** Parses one file, with parent pointers. Never throws on bad syntax: see `syntaxErrorOf`. */
export function parseScript(file: string, text: string): ts.SourceFile {
  const extension = file.slice(file.lastIndexOf('.') + 1);
  const kind = KINDS[extension] ?? ts.ScriptKind.TS;
  const isTyped = (kind === ts.ScriptKind.JS || kind === ts.ScriptKind.JSX) && TYPED_BY_COMMENTS.test(text);
  const source = ts.createSourceFile(
    file,
    text,
    {
      languageVersion: ts.ScriptTarget.Latest,
      jsDocParsingMode: isTyped ? ts.JSDocParsingMode.ParseAll : ts.JSDocParsingMode.ParseNone,
    },
    false,
    kind,
  );
  setParents(source);
  return source;
}

/** Links each node to its parent, in a fraction of the time that the compiler's own pass takes. Trees may be deeper than the stack. */
function setParents(source: ts.SourceFile): void {
  const pending: ts.Node[] = [];
  let parent: ts.Node | undefined = source;
  const link = (child: ts.Node): void => {
    (child as { parent: ts.Node | undefined }).parent = parent;
    pending.push(child);
  };
  for (; parent !== undefined; parent = pending.pop()) {
    ts.forEachChild(parent, link);
    (parent as { readonly jsDoc?: readonly ts.JSDoc[] }).jsDoc?.forEach(link);
  }
}

/** First syntax error of a parsed file, for people; null when there is none. */
export function syntaxErrorOf(source: ts.SourceFile): { readonly line: number; readonly text: string } | null {
  const [first] =
    (source as ts.SourceFile & { readonly parseDiagnostics?: readonly ts.DiagnosticWithLocation[] }).parseDiagnostics ??
    [];
  if (first === undefined) return null;
  const { line } = source.getLineAndCharacterOfPosition(first.start);
  return { line: line + 1, text: ts.flattenDiagnosticMessageText(first.messageText, ' ') };
}
