import type { Dialect } from '../../sql/tables.js';

/** A piece of SQL. `hole`: what is filled in at run time, by a script or by the migration tool. */
export interface Token {
  readonly kind: 'word' | 'name' | 'text' | 'sign' | 'hole' | 'block';
  readonly text: string;
  readonly start: number;
  readonly end: number;
}

/** One statement, with the offset that it begins at. */
export interface Statement {
  readonly tokens: readonly Token[];
  readonly text: string;
  readonly start: number;
}

const shared = {
  // Comments that MySQL runs are no comments: only their marks are passed over. The data of a dump ends with \.
  space: String.raw`\s+|--[^\n]*|\/\*(?!M?!)[^]*?(?:\*\/|(?![^]))|\/\*M?!\d*|\*\/|^\\[^\n]*|^copy\s[^;]*\bstdin\b[^;]*;[^]*?^\\\.`,
  block: String.raw`\$(?<tag>\w*)\$[^]*?\$\k<tag>\$|^[ \t]*delimiter\s+(?!;)\S[^]*?(?:^[ \t]*delimiter\s*;|(?![^]))`,
  hole: String.raw`\$\{[^}]*\}|\{\{[^}]*\}\}|:["'][^"'\n]*["']|(?<!:):[A-Za-z_]\w*`,
  name: String.raw`"(?:[^"]|"")*"|\x60(?:[^\x60]|\x60\x60)*\x60|(?<![\w\]])\[[A-Za-z_]\w*\]`,
  word: String.raw`[\p{L}_@][\p{L}\p{N}_$@]*`,
  sign: String.raw`::|<>|!=|<=|>=|[\d.]*\d|[^]`,
};

const patterns = {
  strict: pattern(String.raw`'(?:[^']|'')*'`),
  escaped: pattern(String.raw`'(?:[^'\\]|\\[^]|'')*'`, '|#[^\\n]*'),
};

function pattern(text: string, comment = ''): RegExp {
  const { space, block, hole, name, word, sign } = shared;
  return new RegExp(
    String.raw`(?<space>${space}${comment})|(?<block>${block})|(?<text>[eE]'(?:[^'\\]|\\[^]|'')*'|${text})|(?<hole>${hole})|(?<name>${name})|(?<word>${word})|(?<sign>${sign})`,
    'gimu',
  );
}

/** The statements of a text. A `;` in the body of a trigger or a procedure ends none. */
export function statementsOf(text: string, dialect: Dialect): readonly Statement[] {
  const statements: Statement[] = [];
  let tokens: Token[] = [];
  let depth = 0;
  const close = (end: number): void => {
    const [first] = tokens;
    if (first !== undefined) statements.push({ tokens, text: text.slice(first.start, end), start: first.start });
    tokens = [];
    depth = 0;
  };
  for (const token of tokensOf(text, dialect)) {
    const word = token.kind === 'word' ? token.text.toLowerCase() : '';
    if (token.text === ';' && token.kind === 'sign' && depth === 0) {
      close(token.start);
      continue;
    }
    if (isRoutine(tokens)) depth += word === 'begin' || word === 'case' ? 1 : word === 'end' && depth > 0 ? -1 : 0;
    // `END IF` ends no block, and has just been taken for the end of one.
    if (depth >= 0 && /^(?:if|loop|while|repeat)$/.test(word) && isWord(tokens.at(-1), 'end') && isRoutine(tokens))
      depth += 1;
    tokens.push(token);
    if (token.kind === 'block' && tokens.length === 1 && /^\s*delimiter/i.test(token.text)) close(token.end);
  }
  close(text.length);
  return statements;
}

function isRoutine(tokens: readonly Token[]): boolean {
  return (
    isWord(tokens[0], 'create') &&
    tokens
      .slice(1, 9)
      .some((token) => token.kind === 'word' && /^(?:trigger|procedure|function|event)$/i.test(token.text))
  );
}

function isWord(token: Token | undefined, word: string): boolean {
  return token?.kind === 'word' && token.text.toLowerCase() === word;
}

function* tokensOf(text: string, dialect: Dialect): Generator<Token> {
  const isMysql = dialect === 'mysql' || dialect === 'mariadb';
  for (const { 0: whole, index: start, groups = {} } of text.matchAll(isMysql ? patterns.escaped : patterns.strict)) {
    if (groups['space'] !== undefined) continue;
    const kind =
      (['block', 'text', 'hole', 'name', 'word'] as const).find((each) => groups[each] !== undefined) ?? 'sign';
    const plain = kind === 'name' ? unquoted(whole) : whole;
    yield {
      kind: kind === 'name' && plain.includes('${') ? 'hole' : kind,
      text: plain,
      start,
      end: start + whole.length,
    };
  }
}

function unquoted(name: string): string {
  const mark = name.at(-1) as string;
  return name.slice(1, -1).replaceAll(mark + mark, mark);
}
