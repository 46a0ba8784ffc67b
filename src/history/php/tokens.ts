/** A piece of PHP. */
export interface PhpToken {
  readonly kind: 'word' | 'variable' | 'text' | 'number' | 'sign';
  /** Of a variable, its name without `$`; of a text, what it says. */
  readonly text: string;
  readonly start: number;
  readonly end: number;
  /** Of a text: what is written, and the variables in it. */
  readonly parts: readonly { readonly text: string; readonly isName: boolean }[];
}

const pattern =
  /(?<space>\s+|\/\/[^\n]*|#(?!\[)[^\n]*|\/\*[^]*?\*\/)|<<<[ \t]*(?<quote>['"]?)(?<tag>\w+)\k<quote>\r?\n(?<body>[^]*?)\n[ \t]*\k<tag>\b|(?<single>'(?:[^'\\]|\\[^])*')|(?<double>"(?:[^"\\]|\\[^])*")|\$(?<variable>\w+)|(?<number>\d[\d_.]*)|(?<word>\\?[A-Za-z_][\w\\]*)|(?<sign>#\[|\?->|->|::|=>|===|!==|==|!=|&&|\|\||\?\?|[^])/gu;

export function tokensOf(text: string): readonly PhpToken[] {
  const start = text.indexOf('<?php') + 5;
  return [...text.slice(start).matchAll(pattern)].flatMap((match): PhpToken[] => {
    const { groups = {} } = match;
    if (groups['space'] !== undefined) return [];
    const range = { start: start + match.index, end: start + match.index + match[0].length };
    const plain = (['variable', 'number', 'word'] as const).find((kind) => groups[kind] !== undefined);
    if (plain !== undefined) return [{ ...range, kind: plain, text: groups[plain] ?? '', parts: [] }];
    const { single, double, body } = groups;
    if (single !== undefined) return [textOf(range, single.slice(1, -1).replace(/\\(['\\])/g, '$1'), false)];
    if (double !== undefined) return [textOf(range, unescaped(double.slice(1, -1)), true)];
    if (body !== undefined)
      return [textOf({ ...range, start: range.start + match[0].indexOf('\n') + 1 }, body, groups['quote'] !== "'")];
    return [{ ...range, kind: 'sign', text: match[0], parts: [] }];
  });
}

const escapes: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r' };
const unescaped = (text: string): string => text.replace(/\\([^])/g, (_, letter: string) => escapes[letter] ?? letter);

/** In a text with double quotes, variables are filled in. */
function textOf(range: { readonly start: number; readonly end: number }, text: string, isFilled: boolean): PhpToken {
  const parts = isFilled
    ? text
        .split(/(\{\$[^}]*\}|\$\w+)/)
        .map((part, index) => ({ text: index % 2 === 0 ? part : part.replace(/[{}$]/g, ''), isName: index % 2 === 1 }))
    : [];
  return { ...range, kind: 'text', text, parts: parts.some(({ isName }) => isName) ? parts : [] };
}
