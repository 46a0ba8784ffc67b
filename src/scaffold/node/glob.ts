const tokens = /\*\*\/|\*\*$|[?*+@]\([^()]*\)|\{[^{}]*\}|\[[^\]]*\]|[^]/g;

/** Converts a glob of tsconfig, Jest or Vitest to a regular expression for a whole path. */
export function globPattern(glob: string): RegExp {
  return new RegExp(`^${toSource(glob)}$`);
}

function toSource(glob: string): string {
  return glob.replaceAll(tokens, (token) => {
    if (token.startsWith('**')) return token === '**' ? '.*' : '(?:.*/)?';
    if (token === '*' || token === '?') return token === '*' ? '[^/]*' : '[^/]';
    if (token.length === 1) return token.replace(/[^\w/]/, '\\$&');
    if (token.startsWith('[')) return `[${token.slice(1, -1).replaceAll(/\W/g, '\\$&')}]`;
    if (token.startsWith('{')) return `(?:${token.slice(1, -1).split(',').map(toSource).join('|')})`;
    return `(?:${token.slice(2, -1).split('|').map(toSource).join('|')})${token.charAt(0).replace('@', '')}`;
  });
}
