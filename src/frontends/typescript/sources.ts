import { isScript } from './parse.js';

/** Below `src`, a folder `test` may be what the project is about; the files of tests have names that say so, and what stands in for the real thing lies in `test/fixtures` and its like. */
const TESTS =
  /(^|\/)(__tests__|__mocks__|([^/]+-)?test-(utils|helpers|kit|support))\/|(^|\/)tests?\/(fixtures|mocks|fakes|stubs|doubles|helpers|support|_*set-?up)\/|(^|\/)(?<!(?:^|\/)src\/(?:.*\/)?)(tests?|e2e)\/|([.-](spec|test|e2e-spec|e2e)|\.(spec|test)\.(unit|int|integration|functional|e2e|api|db|it|smoke|contract|acceptance|component|system)|\.[a-z-]+(spec|test))\.[cm]?[jt]sx?$/;

/** Wherever a test lies, it has this at its top: `describe('orders', () => …`. */
const SUITE = /^(?:describe|it)\(['"`].{0,200},\s*(?:async\s*)?(?:function\s*)?\((?:done)?\)/m;

/** `from 'x'`, `import 'x'`, `import('x')`, `require('x')`. In comments and strings, too: what is taken for an import only adds files. */
const IMPORTS = /(?<!['"`])\b(?:from|import|require)\s*\(?\s*['"`]([^'"`\n$]+)['"`]/g;

/** Scripts to read: no tests, and no JavaScript that was built from a TypeScript file beside it. */
export function findSources(files: readonly string[]): string[] {
  const all = new Set(files);
  const isBuilt = (file: string): boolean =>
    /\.[cm]?jsx?$/.test(file) && all.has(file.replace(/\.([cm]?)js(x?)$/, '.$1ts$2'));
  return files.filter((file) => isScript(file) && !TESTS.test(file) && !isBuilt(file));
}

export function isTestSuite(text: string): boolean {
  return SUITE.test(text);
}

export function scanImports(text: string): readonly string[] {
  return Array.from(text.matchAll(IMPORTS), ([, specifier = '']) => specifier);
}
