/**
 * Reads JavaScript, TypeScript or PHP without what a formatter changes: white space, the kind of quotes, semicolons,
 * trailing commas, and parentheses around a whole expression or a single parameter.
 */

/** A line with code, or several that a comment, a string or optional parentheses hold together. */
export interface CodeLine {
  readonly start: number;
  /** The index after its last line. */
  readonly end: number;
  /** Its tokens, each followed by a NUL. */
  readonly code: string;
}

const TOKEN = new RegExp(
  [
    /\/\/.*|\/\*[^]*?\*\//,
    /'(?:\\.|[^'\\\n])*'|"(?:\\.|[^"\\\n])*"|`(?:\\[^]|[^`\\])*`/,
    /<<<['"]?(\w+)[^]*?\n\s*\1\b/,
    /\/(?<=(?:[(,=:!&|?>]|\breturn)\s*\/)(?:\\.|[^/\\\n])+\//,
    /[\w$]+|=>|\+\+|--|\S/,
  ]
    .map(({ source }) => source)
    .join('|'),
  'g',
);

export function readCodeLines(text: string): readonly CodeLine[] {
  const matches = [...text.matchAll(TOKEN)];
  const tokens = matches.map(([token]) => token);
  const optional = findOptionalParentheses(tokens);
  const lines: { start: number; end: number; code: string }[] = [];
  let [line, offset, depth] = [0, 0, 0];
  for (const [at, { 0: token, index }] of matches.entries()) {
    line += text.slice(offset, index).split('\n').length - 1;
    offset = index;
    const code = optional.has(at) ? '' : normalize(token, tokens[at - 1] ?? '', tokens[at + 1] ?? '');
    let last = lines.at(-1);
    if (last === undefined || (line >= last.end && depth === 0)) lines.push((last = { start: line, end: 0, code: '' }));
    last.end = line + token.split('\n').length;
    if (code !== '') last.code += `${code}\0`;
    if (optional.has(at)) depth += token === '(' ? 1 : -1;
  }
  return lines.filter(({ code }) => code !== '');
}

export function withoutLayout(text: string): string {
  return readCodeLines(text)
    .map(({ code }) => code)
    .join('');
}

function normalize(token: string, previous: string, next: string): string {
  if (token === ';' || (token === ',' && /^(?:[)\]}]|\/[/*])/.test(next))) return '';
  if (/^\/[/*]/.test(token)) return token.replace(/\s+/g, ' ').trim();
  if (token === '|' && /^[:=<(,]$/.test(previous)) return '';
  if (token.startsWith('`')) return token.replace(/(?<=\$\{)[^`}]*/g, withoutLayout).replaceAll('\r', '');
  if (!/^['"]./.test(token)) return token.replaceAll('\r', '');
  const content = token.slice(1, -1).replace(/\\(['"])/g, '$1');
  const isKey = next === ':' && /^[{,]$/.test(previous);
  return isKey ? content : `'${content}'`;
}

function findOptionalParentheses(tokens: readonly string[]): ReadonlySet<number> {
  const optional = new Set<number>();
  const opened: number[] = [];
  for (const [close, token] of tokens.entries()) {
    if (token === '(') opened.push(close);
    const open = token === ')' ? opened.pop() : undefined;
    if (open === undefined) continue;
    const [previous, next] = [tokens[open - 1] ?? '', tokens[close + 1] ?? ''];
    const isParameter = next === '=>' && close === open + 2;
    const isAssigned = previous === '=' && !/^[=!<>]$/.test(tokens[open - 2] ?? '');
    const isWhole = (isAssigned || /^(?:return|=>|[(,:])$/.test(previous)) && /^(?:[;,)}\w]|\/\/|$)/.test(next);
    const isBranch = previous === '?' && next === ':' && tokens[open - 2] !== '?';
    if (isParameter || isWhole || isBranch) optional.add(open).add(close);
  }
  return optional;
}
