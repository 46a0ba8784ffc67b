/** `from 'x'`, `import 'x'`, `import('x')` and `require('x')`. Only a call takes a template literal. */
const IMPORT = /(?<!['"`])\b((?:from|import)\s*(?!`)|(?:import|require)\s*\(\s*)(['"`])((?:(?!\$\{)[^'"`\n])+)\2/g;

/** Returns the modules that a script imports, requires or re-exports. It does not parse, so comments count too. */
export function findSpecifiers(text: string): readonly string[] {
  return Array.from(text.matchAll(IMPORT), ({ 3: specifier = '' }) => specifier);
}

/** Returns a script with each specifier replaced by what `replace` returns for it. */
export function replaceSpecifiers(text: string, replace: (specifier: string) => string): string {
  return text.replace(
    IMPORT,
    (_, head: string, quote: string, specifier: string) => head + quote + replace(specifier) + quote,
  );
}

export function isRelative(specifier: string): boolean {
  return /^\.\.?\//.test(specifier);
}
