import { spawnSync } from 'node:child_process';
import { createRequire } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import type { LintRequest } from './eslint-process.js';
import { parseLooseJson, toObject } from './json.js';
import { findRuntimeAround } from './layout.js';
import type { Change } from './sink.js';
import { eslintSetup, findEslintFolder } from './style-tools.js';
import { warnOfStyleTool } from './style-warnings.js';
import { type Workspace } from './workspace.js';

/** Returns the changes with the fixes of the project's installed ESLint in their new lines. If that fails, a change stays as it is, with a warning. */
export function withLintFixes(workspace: Workspace, changes: readonly Change[]): readonly Change[] {
  const sources = changes.filter(({ file, before, after }) => after !== null && after !== before && isLinted(file));
  const fixed = new Map<Change, string>();
  for (const [folder, group] of Map.groupBy(sources, ({ file }) => findEslintFolder(workspace, file))) {
    const results = folder === null ? [] : runEslint(workspace, folder, group);
    for (const [index, change] of group.entries()) {
      const { text, error } = toObject(results[index]);
      if (typeof text === 'string') fixed.set(change, text);
      if (error !== undefined) warnOfStyleTool(workspace, 'ESLint', change.file, error);
    }
  }
  return changes.map((change) => {
    const after = fixed.get(change) ?? change.after;
    return after === change.after ? change : { ...change, after };
  });
}

/** Returns a generated text with the fixes that it gets as a new file, or unchanged if ESLint cannot run. */
export function toLintedText(workspace: Workspace, file: string, after: string): string {
  const folder = isLinted(file) ? findEslintFolder(workspace, file) : null;
  if (folder === null) return after;
  const { text } = toObject(runEslint(workspace, folder, [{ file, before: null, after }])[0]);
  return typeof text === 'string' ? text : after;
}

function isLinted(file: string): boolean {
  return /\.[cm]?[jt]sx?$/.test(file) && findRuntimeAround(file) === null;
}

function runEslint(workspace: Workspace, folder: string, changes: readonly Change[]): readonly unknown[] {
  const cwd = path.join(workspace.root, folder);
  try {
    createRequire(path.join(cwd, 'package.json')).resolve('eslint');
  } catch {
    return changes.map(() => ({ error: 'it is configured, but not installed' }));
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
  const { status, signal, output, stderr, error } = spawnSync(process.execPath, [program], {
    cwd,
    input: JSON.stringify(request),
    stdio: ['pipe', 'ignore', 'pipe', 'pipe'],
    encoding: 'utf8',
    timeout: 120_000,
    maxBuffer: 2 ** 26,
  });
  const results = status === 0 ? parseLooseJson(output[3] ?? '') : null;
  if (Array.isArray(results)) return results;
  const cause =
    /^\w*Error\b.*/m.exec(stderr)?.[0] ?? error ?? `it ended with ${signal ?? `exit code ${status}`} and no result`;
  return changes.map(() => ({ error: cause }));
}
