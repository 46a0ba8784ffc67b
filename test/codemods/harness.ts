import { existsSync, readFileSync, readdirSync, statSync } from 'node:fs';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { analyse } from '../../src/analysis/analyse.js';
import { completeConfig, readConfig } from '../../src/workspace/config.js';
import { openWorkspace } from '../../src/workspace/disk.js';
import type { RewriteInput } from '../../src/rewrite/engine/context.js';

export const root = fileURLToPath(new URL('../..', import.meta.url));

export type Tree = ReadonlyMap<string, string>;

export function readTree(folder: string, prefix = ''): Map<string, string> {
  const tree = new Map<string, string>();
  if (!existsSync(folder)) return tree;
  for (const name of readdirSync(folder)) {
    const file = path.join(folder, name);
    if (name === 'node_modules') continue;
    if (statSync(file).isDirectory())
      for (const [key, value] of readTree(file, `${prefix}${name}/`)) tree.set(key, value);
    else tree.set(`${prefix}${name}`, readFileSync(file, 'utf8'));
  }
  return tree;
}

export function openProject(folder: string): RewriteInput {
  const draft = readConfig(folder, undefined);
  const workspace = openWorkspace(folder, draft);
  const config = completeConfig(draft, workspace);
  return { workspace, config, analysis: analyse(workspace, config) };
}

/** Files that differ from `input` in the tree after a rewrite, without the undo record. */
export function changedFiles(input: Tree, after: Tree): Map<string, string> {
  return new Map([...after].filter(([file, text]) => !file.startsWith('.outboxify/') && input.get(file) !== text));
}

/** Whether the tests store their results in the fixtures, instead of comparing them. */
export function isUpdating(): boolean {
  if (process.env['UPDATE_FIXTURES'] !== '1') return false;
  if (process.env['CI'] === 'true') throw new Error('UPDATE_FIXTURES is refused in CI');
  return true;
}
