// A command may add files of today's runtime to a copy of an earlier release, which can lack what they import.
import { existsSync } from 'node:fs';
import path from 'node:path';
import { ToolError } from '../core/errors.js';
import { readTextFile } from './decode.js';
import { joinPath } from './paths.js';
import type { Change } from './sink.js';

/** `import { a, b as c } from './x.js'` and `const { a, b: c } = require('./x')`. */
const NAMED_IMPORT = /^(?:import|const) (?:type )?\{([^}]*)\} (?:from |= require\()['"](\.[^'"]*?)(?:\.[jt]s)?['"]/gm;
/** Such a file exports names that it does not spell out. */
const FORWARDS = /export \*|(?:\.\.\.|exports\s*[=,]\s*)require\(/;

/** Throws if a new script imports a name that a file which stays as it is does not have. */
export function assertImportsExist(root: string, changes: readonly Change[]): void {
  const changed = new Set(changes.map(({ file }) => file));
  for (const { file, before, after } of changes) {
    if (before !== null || after === null || !/\.[jt]s$/.test(file)) continue;
    for (const [, list = '', specifier = ''] of after.matchAll(NAMED_IMPORT)) {
      const target = joinPath(file, '..', specifier) + path.extname(file);
      if (changed.has(target) || !existsSync(path.join(root, target))) continue;
      const text = readTextFile(path.join(root, target));
      const names = list.split(',').flatMap((each) => /^\s*(?:type )?(\w+)/.exec(each)?.[1] ?? []);
      const missing = names.find((name) => !new RegExp(`\\b${name}\\b`).test(text));
      if (missing === undefined || FORWARDS.test(text)) continue;
      throw new ToolError(`The change needs '${missing}' of '${target}', which is from an earlier release.`, {
        code: 'older-code',
        hint: "Run 'outboxify update --write', and then this command again.",
        file: target,
      });
    }
  }
}
