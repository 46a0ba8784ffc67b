import { manifestIn, toObject } from './json.js';
import { foldersUp, joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

const hookConfigs = [
  ...['', '.json', '.yaml', '.yml', '.js', '.cjs', '.mjs'].map((end) => `.lintstagedrc${end}`),
  ...['js', 'cjs', 'mjs', 'ts'].map((end) => `lint-staged.config.${end}`),
  ...['lefthook.yml', '.lefthook.yml', 'lefthook.yaml', '.pre-commit-config.yaml', '.husky/pre-commit'],
];

/** A hook passes the staged files to ESLint, which warns of each that it ignores. With `--max-warnings`, that stops the commit. */
export function rejectsIgnoredFiles(workspace: Pick<Workspace, 'read'>, folder: string): boolean {
  return foldersUp(folder).some((above) => {
    const manifest = manifestIn(workspace, above);
    const hooks = [
      JSON.stringify(manifest['lint-staged'] ?? manifest['nano-staged']),
      ...hookConfigs.map((name) => workspace.read(joinPath(above, name))),
    ].join('\n');
    const words = hooks.split(/[\s"'`]+/);
    const called = Object.entries(toObject(manifest['scripts'])).filter(([name]) => words.includes(name));
    const commands = hooks + JSON.stringify(called);
    return commands.includes('--max-warnings') && !commands.includes('--no-warn-ignored');
  });
}
