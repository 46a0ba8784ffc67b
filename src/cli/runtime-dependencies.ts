import { isBuiltin } from 'node:module';
import { findSpecifiers } from '../core/import-specifiers.js';
import { packageName } from '../ir/modules.js';
import { editJson } from '../workspace/json.js';
import { foldersUp, isInFolder, joinPath } from '../workspace/paths.js';
import { findRange } from '../workspace/ranges.js';
import type { Change } from '../workspace/sink.js';
import type { CommandContext } from './context.js';
import { withChanges } from '../workspace/changes.js';
import { findLockedVersions } from '../workspace/lock-files.js';
import { outboxFolders } from '../workspace/services.js';

type Project = Pick<CommandContext, 'workspace' | 'config'> & Partial<Pick<CommandContext, 'out'>>;

/** Returns the edits of manifests that follow the given changes, so that each package declares what its new generated files import. */
export function declareGeneratedImports(project: Project, changes: readonly Change[]): readonly Change[] {
  const all = declareLockedImports(project, changes);
  for (const { file } of all)
    project.out?.note(`'${file}' gets new dependencies. Install again, and commit the lock file.`);
  return all;
}

/** A package that only the lock file has is installed for another one. Its import may work, but fails knip, ESLint and pnpm. */
function declareLockedImports({ workspace: given, config }: Project, changes: readonly Change[]): readonly Change[] {
  const created = changes.filter(({ file, before }) => before === null && /\.[jt]s$/.test(file));
  if (created.length === 0) return [];
  const workspace = withChanges(given, changes);
  const folders = outboxFolders(workspace, config);
  const texts = new Map<string, string>();
  for (const { file, after } of created.filter((each) => folders.some((folder) => isInFolder(each.file, folder)))) {
    const root = foldersUp(joinPath(file, '..')).find(
      (each) => workspace.read(joinPath(each, 'package.json')) !== null,
    );
    if (root === undefined) continue;
    const manifest = joinPath(root, 'package.json');
    const imported = findSpecifiers((after ?? '').replace(/^\s*(?:\/\/|\/?\*).*/gm, ''));
    for (const name of imported.filter((each) => /^[@\w][\w./-]+$/.test(each) && !isBuiltin(each)).map(packageName)) {
      const declared = findRange(workspace, root, name);
      if (declared?.isInherited === false) continue;
      const [locked] = findLockedVersions(workspace, root, { name, range: null });
      if (locked === undefined) continue;
      const text = texts.get(manifest) ?? workspace.read(manifest) ?? '{}';
      texts.set(manifest, editJson(text, ['dependencies', name], declared?.range ?? `^${locked.version}`));
    }
  }
  return [...texts].map(([file, after]) => ({ file, before: workspace.read(file), after }));
}
