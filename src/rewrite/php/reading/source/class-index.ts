/** Narrows down, from their text alone, which files have to be parsed to find a class or its children. */

/** Each list is in the order of the files, and may name too many. */
export interface ClassIndex {
  /** By short name: the files that appear to declare such a class. */
  readonly declaring: ReadonlyMap<string, readonly string[]>;
  /** By short name in lower case: the files that may extend, implement or use such a class. */
  readonly inheriting: ReadonlyMap<string, readonly string[]>;
}

const KEYWORD = /\b(?:class|interface|trait|enum|extends|implements|use)\b/gi;
/** A declaration with its name, such as `class Order`. */
const DECLARED = /(?:class|interface|trait|enum)\s+([\p{L}\p{N}_]+)/uy;
/** What follows `extends` or `implements`: names, with the commas and comments between them. */
const NAMES = /(?:[\w\x80-\uffff\\,\s]+|\/\*[^]*?\*\/|(?:\/\/|#).*)*/y;
/** What follows `use`. It may also have the braces of a group. */
const IMPORT = /(?:[\w\x80-\uffff\\,\s{}]+|\/\*[^]*?\*\/|(?:\/\/|#).*)*/y;
const SHORT_NAME = /[\w\x80-\uffff]+/g;

export function indexClasses(paths: readonly string[], read: (path: string) => string | null): ClassIndex {
  const declaring = new Map<string, string[]>();
  const inheriting = new Map<string, string[]>();
  for (const path of paths) {
    const text = read(path) ?? '';
    // Before the file's first declaration, a `use` is an import. After it, it may be that of a trait.
    let mayBeInClass = false;
    for (const { 0: keyword, index } of text.matchAll(KEYWORD)) {
      const kind = keyword.toLowerCase();
      const isClause = kind === 'use' || kind === 'extends' || kind === 'implements';
      mayBeInClass ||= !isClause;
      const declared = isClause ? undefined : matchAt(DECLARED, text, index)?.[1];
      if (declared !== undefined) add(declaring, declared, path);
      if (!isClause) continue;
      const pattern = kind === 'use' ? IMPORT : NAMES;
      const clause = matchAt(pattern, text, index + kind.length)?.[0] ?? '';
      // An import counts only if it renames a class: a clause then has the other name.
      if (kind === 'use' && !mayBeInClass && !/\bas\b/i.test(clause)) continue;
      for (const name of clause.match(SHORT_NAME) ?? []) add(inheriting, name.toLowerCase(), path);
    }
  }
  return { declaring, inheriting };
}

function matchAt(pattern: RegExp, text: string, index: number): RegExpExecArray | null {
  pattern.lastIndex = index;
  return pattern.exec(text);
}

function add(index: Map<string, string[]>, name: string, path: string): void {
  const paths = index.getOrInsertComputed(name, (): string[] => []);
  if (paths.at(-1) !== path) paths.push(path);
}
