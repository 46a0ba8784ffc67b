// Runs the excerpt of a module that the test has never loaded. See `src/prove/excerpt.ts`.
'use strict';
const { createRequire } = require('module');
const { newClient, newLogger } = require('./publish.cjs');

/** The lines of an excerpt are not those of its file, so no report may take its frames for the project's. */
const sourceUrl = '\n//# sourceURL=node_modules/outboxify/excerpt';

/** Its message names the value or package that only the real module would provide. It is empty for a file of the runtime. */
class Missing extends Error {}

/** @type {(excerpt: import('../../src/prove/excerpt.js').Excerpt, file: string, runner: import('./replay.cjs').Runner) => object} */
function runExcerpt({ code, missing, imports }, file, runner) {
  if (missing !== null) throw new Missing(`'${missing.text}' (${missing.file}:${missing.line})`);
  const load = (specifier) => {
    const { file: target, excerpt, isPure } = imports[specifier];
    const exports = target ? runner.loadActual(target, null) : findPackage(specifier, file, runner);
    if (exports) return asImported(exports);
    if (excerpt) return runExcerpt(excerpt, target, runner);
    if (isPure) return createRequire(file)(specifier);
    throw new Missing(target ? '' : `the module '${specifier}'`);
  };
  const module = { exports: {} };
  const run = new runner.global.Function('module', 'exports', 'require', '$client', '$logger', code + sourceUrl);
  run(module, module.exports, load, newClient, newLogger);
  return module.exports;
}

/** Returns a package only if the test has loaded it. */
function findPackage(specifier, from, runner) {
  try {
    const file = createRequire(from).resolve(specifier);
    return runner.loadActual(file, null) || Object(require.cache[file]).exports;
  } catch {
    return null;
  }
}

/** Vitest's modules lack the mark by which compiled code finds a default export. */
function asImported(exports) {
  return exports[Symbol.toStringTag] === 'Module' ? Object.create(exports, { __esModule: { value: true } }) : exports;
}

module.exports = { Missing, runExcerpt };
