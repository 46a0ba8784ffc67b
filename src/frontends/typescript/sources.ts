import { applies, type DisabledHeuristics } from '../../core/heuristic.js';
import { TEST_FILE } from './heuristics.js';
import { isScript } from './parse.js';

/** The top level of a test file: `describe('orders', () => …`. */
const SUITE = /^(?:describe|it)\(['"`].{0,200},\s*(?:async\s*)?(?:function\s*)?\((?:done)?\)/m;

/** Returns the scripts, without tests and without JavaScript that was compiled from a file beside it. */
export function findSources(files: readonly string[], disabled: DisabledHeuristics): string[] {
  const all = new Set(files);
  return files.filter((file) => isScript(file) && !applies(TEST_FILE, file, disabled) && !isBuilt(file, all));
}

/** True for JavaScript that was compiled from a file beside it. */
export function isBuilt(file: string, all: ReadonlySet<string>): boolean {
  return /\.[cm]?jsx?$/.test(file) && all.has(file.replace(/\.([cm]?)js(x?)$/, '.$1ts$2'));
}

export function isTestSuite(text: string): boolean {
  return SUITE.test(text);
}
