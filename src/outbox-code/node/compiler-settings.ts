import { ts } from '../../core/typescript.js';
import { isBefore } from '../../core/version-range.js';
import { findTsconfig, type Tsconfig } from '../../workspace/tsconfig.js';
import { findOldestVersion } from '../../workspace/versions.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Returns the tsconfig if it compiles to ES5, which cannot iterate over a Map or Set, and fails `instanceof` for subclasses of Error. */
export function findOldTarget(workspace: Workspace, root: string): Tsconfig | null {
  const tsconfig = findTsconfig(workspace, root);
  if (tsconfig === null) return null;
  const { target, module = ts.ModuleKind.CommonJS } = tsconfig.options;
  if (target !== undefined) return target < ts.ScriptTarget.ES2015 ? tsconfig : null;
  const version = findOldestVersion(workspace, root, 'typescript');
  const isDefault =
    tsconfig.isComplete &&
    version !== null &&
    isBefore(version, [6, 0]) &&
    !ts.ModuleKind[module].startsWith('Node') &&
    !tsconfig.hasReferences;
  return isDefault ? tsconfig : null;
}
