import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { groupBy } from '../core/group.js';
import type { LintRequest } from './eslint-process.js';
import { parseLooseJson, toStrings } from './json.js';
import { findRuntimeAround } from './shipped.js';
import type { Change } from './sink.js';
import { eslintSetup, findEslintFolder } from './style-tools.js';
import type { Workspace } from './workspace.js';

/** Returns the changes with the fixes of the project's installed ESLint in their new lines. If that fails, a change stays as it is. */
export function withLintFixes(workspace: Workspace, changes: readonly Change[]): readonly Change[] {
  const sources = changes.filter(
    ({ file, before, after }) =>
      after !== null && after !== before && /\.[cm]?[jt]sx?$/.test(file) && findRuntimeAround(workspace, file) === null,
  );
  const fixed = new Map<Change, string | undefined>();
  for (const [folder, group] of groupBy(sources, ({ file }) => findEslintFolder(workspace, file))) {
    const texts = folder === null ? [] : runEslint(workspace, folder, group);
    for (const [index, change] of group.entries()) fixed.set(change, texts[index]);
  }
  return changes.map((change) => {
    const after = fixed.get(change) ?? change.after;
    return after === change.after ? change : { ...change, after };
  });
}

function runEslint(workspace: Workspace, folder: string, changes: readonly Change[]): readonly string[] {
  const cwd = path.join(workspace.root, folder);
  try {
    createRequire(path.join(cwd, 'package.json')).resolve('eslint');
  } catch {
    return [];
  }
  const request: LintRequest = {
    isFlat: changes.some(({ file }) => eslintSetup(workspace, file) === 'flat'),
    files: changes.map(({ file, before, after }) => ({
      file: path.join(workspace.root, file),
      before: before ?? '',
      after: after ?? '',
    })),
  };
  const program = fileURLToPath(new URL('./eslint-process.js', import.meta.url));
  const { status, output } = spawnSync(process.execPath, [program], {
    cwd,
    input: JSON.stringify(request),
    stdio: ['pipe', 'ignore', 'ignore', 'pipe'],
    encoding: 'utf8',
    timeout: 120_000,
    maxBuffer: 2 ** 26,
  });
  return status === 0 ? toStrings(parseLooseJson(output[3] ?? '')) : [];
}
