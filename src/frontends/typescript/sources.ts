import { applies, type DisabledHeuristics } from '../../core/heuristic.js';
import { TEST_FILE } from './heuristics.js';
import { isScript } from './parse.js';

/** Wherever a test lies, it has this at its top: `describe('orders', () => …`. */
const SUITE = /^(?:describe|it)\(['"`].{0,200},\s*(?:async\s*)?(?:function\s*)?\((?:done)?\)/m;

/** `from 'x'`, `import 'x'`, `import('x')`, `require('x')`. In comments and strings, too: what is taken for an import only adds files. */
const IMPORTS = /(?<!['"`])\b(?:from|import|require)\s*\(?\s*['"`]([^'"`\n$]+)['"`]/g;

/** Scripts to read: no tests, and no JavaScript that was built from a TypeScript file beside it. */
export function findSources(files: readonly string[], disabled: DisabledHeuristics): string[] {
  const all = new Set(files);
  const isBuilt = (file: string): boolean =>
    /\.[cm]?jsx?$/.test(file) && all.has(file.replace(/\.([cm]?)js(x?)$/, '.$1ts$2'));
  return files.filter((file) => isScript(file) && !applies(TEST_FILE, file, disabled) && !isBuilt(file));
}

export function isTestSuite(text: string): boolean {
  return SUITE.test(text);
}

export function scanImports(text: string): readonly string[] {
  return Array.from(text.matchAll(IMPORTS), ([, specifier = '']) => specifier);
}
