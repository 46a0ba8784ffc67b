import path from 'node:path';
import type { Language, Parser, TreeCursor } from 'web-tree-sitter';
import type { Range } from '../../ir/facts.js';
import { findPromotedParameters, maskPromotedParameters, restorePromotedParameters } from './promoted-parameters.js';
import type { PhpNode, PhpTree } from './syntax.js';
import { packageRoot } from '../../workspace/package.js';

interface Grammar {
  readonly parser: Parser;
  readonly language: Language;
  /** What becomes of a node, by the id of its type. */
  readonly treatments: readonly Treatment[];
}

type Treatment = 'branch' | 'leaf' | 'token' | 'comment';

/** Their text says all. Not entering them saves a third of the calls into WebAssembly. */
const LEAVES: ReadonlySet<string> = new Set([
  'name',
  'variable_name',
  'qualified_name',
  'relative_name',
  'namespace_name',
  'string',
  'string_content',
  'integer',
  'boolean',
  'null',
  'primitive_type',
  'visibility_modifier',
  'relative_scope',
]);

let grammar: Grammar | null = null;
let loading: Promise<void> | null = null;

/** Loads the parser, which is WebAssembly and cannot be loaded synchronously. PHP is read only after this has resolved. */
export function loadPhpParser(): Promise<void> {
  return (loading ??= load());
}

export function isPhpParserLoaded(): boolean {
  return grammar !== null;
}

async function load(): Promise<void> {
  const treeSitter = await import('web-tree-sitter');
  await treeSitter.Parser.init();
  const language = await treeSitter.Language.load(path.join(packageRoot(), 'dist/php-grammar/tree-sitter-php.wasm'));
  const treatments = Array.from({ length: language.nodeTypeCount }, (_, id): Treatment => {
    const type = language.types[id] ?? '';
    if (!language.nodeTypeIsNamed(id)) return 'token';
    return type === 'comment' ? 'comment' : LEAVES.has(type) ? 'leaf' : 'branch';
  });
  grammar = { parser: new treeSitter.Parser().setLanguage(language), language, treatments };
}

/** Parses a PHP file. A syntax error does not throw: it is listed in `errors`. */
export function parsePhp(text: string): PhpTree {
  const tree = parseOnce(text);
  if (tree.errors.length === 0) return tree;
  const promoted = findPromotedParameters(text);
  const masked = maskGrammarGaps(maskPromotedParameters(text, promoted));
  if (masked === text) return tree;
  const repaired = parseOnce(masked);
  restorePromotedParameters(repaired.root, promoted);
  return { ...repaired, text };
}

/**
 * Hides valid PHP that the grammar rejects, without moving anything: a constant named like a keyword, the cast `(void)`, a cast of
 * `match`, `clone` as a function, an argument named like a keyword that can begin an expression, and the named argument of
 * `exit`. Names are read from the original text.
 */
function maskGrammarGaps(text: string): string {
  return text
    .replace(/(\bconst\s+(?:\??\w+\s+)?)[a-z](?=\w*\s*=)/gi, '$1_')
    .replace(/(?<=\([ \t]*)void(?=[ \t]*\)\s*[\w$\\(@[])/gi, 'bool')
    .replace(/\((?:int|float|string|bool|array|object)\)(?=\s*match\b)/gi, (cast) => ' '.repeat(cast.length))
    .replace(/\bclone(?=\s*\()/gi, '_lone')
    .replace(
      /\b(?:clone|list|new|print|yield|(?:include|require)(?:_once)?)(?=\s*:(?!:))/gi,
      (name) => `_${name.slice(1)}`,
    )
    .replace(/\b(exit\s*\(\s*)(status\s*:)(?!:)/gi, (_, call: string, name: string) => call + ' '.repeat(name.length));
}

function parseOnce(text: string): PhpTree {
  const tree = grammar?.parser.parse(text);
  if (grammar === null || tree == null) throw new Error('parsePhp was called before loadPhpParser had resolved');
  const cursor = tree.walk();
  try {
    return { text, ...copyTree(cursor, grammar, tree.rootNode.hasError) };
  } finally {
    cursor.delete();
    tree.delete();
  }
}

type OpenNode = PhpNode & { readonly children: PhpNode[]; readonly parent: OpenNode | null };

/** Copies the tree out of WebAssembly's memory, without recursion: a long concatenation nests thousands deep. */
function copyTree(cursor: TreeCursor, { language, treatments }: Grammar, hasError: boolean): Omit<PhpTree, 'text'> {
  const comments: Range[] = [];
  const errors: Range[] = [];
  const root: OpenNode = { type: 'program', field: null, start: 0, end: cursor.endIndex, children: [], parent: null };
  let parent: OpenNode | null = cursor.gotoFirstChild() ? root : null;
  while (parent !== null) {
    const id = cursor.nodeTypeId;
    // ERROR has an id outside the grammar's table.
    const treatment = treatments[id] ?? 'branch';
    const type = language.types[id] ?? 'ERROR';
    const isBroken = hasError && (type === 'ERROR' || cursor.nodeIsMissing);
    if (isBroken || (hasError && treatment === 'leaf' && cursor.currentNode.hasError)) errors.push(rangeAt(cursor));
    if (treatment === 'comment') comments.push(rangeAt(cursor));
    // Of the tokens, only an operator has a field, and only inside an expression.
    const mayBeKept = treatment !== 'comment' && (treatment !== 'token' || parent.type.endsWith('_expression'));
    const field = mayBeKept ? (language.fields[cursor.currentFieldId] ?? null) : null;
    if (mayBeKept && (treatment !== 'token' || field !== null)) {
      const node: OpenNode = { type, field, start: cursor.startIndex, end: cursor.endIndex, children: [], parent };
      parent.children.push(node);
      if (treatment === 'branch' && cursor.gotoFirstChild()) {
        parent = node;
        continue;
      }
    }
    while (parent !== null && !cursor.gotoNextSibling()) {
      cursor.gotoParent();
      parent = parent.parent;
    }
  }
  if (hasError && errors.length === 0) errors.push({ start: root.end, end: root.end });
  return { root, comments, errors };
}

function rangeAt(cursor: TreeCursor): Range {
  return { start: cursor.startIndex, end: cursor.endIndex };
}
