const special = /\*\*\/?|\*|\?|\{[^{}]*\}|[.+^$()|[\]\\{}]/g;

/** Whether a path matches a glob with `**`, `*`, `?` and `{a,b}`. */
export function matches(glob: string, file: string): boolean {
  return new RegExp(`^${toSource(glob)}$`).test(file);
}

function toSource(glob: string): string {
  return glob.replace(special, (token) => {
    if (token === '**/') return '(?:.*/)?';
    if (token === '**') return '.*';
    if (token === '*') return '[^/]*';
    if (token === '?') return '[^/]';
    return token.length > 1
      ? `(?:${token
          .slice(1, -1)
          .split(',')
          .map((part) => toSource(part.trim()))
          .join('|')})`
      : `\\${token}`;
  });
}
