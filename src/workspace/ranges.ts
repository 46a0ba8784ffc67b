import { parseLooseJson, toObject } from './json.js';
import { foldersUp, joinPath } from './paths.js';
import { librariesOf } from './prisma.js';
import type { Workspace } from './workspace.js';

export interface DeclaredRange {
  /** As it is written: `^8.1.0`, `catalog:`. */
  readonly range: string;
  /** Whether only a workspace library declares it, so that the package itself may be unable to import it. */
  readonly isInherited: boolean;
}

/** Returns the range with which a package, a folder above it or one of its workspace libraries asks for a dependency. */
export function findRange(workspace: Workspace, root: string, name: string): DeclaredRange | null {
  const own = foldersUp(root);
  for (const folder of [...own, ...librariesOf(workspace, root)]) {
    const text = workspace.read(joinPath(folder, 'package.json')) ?? '';
    const manifest = text.includes(name) ? toObject(parseLooseJson(text)) : {};
    const range = ['dependencies', 'devDependencies', 'peerDependencies']
      .map((group) => toObject(manifest[group])[name])
      .find((each) => typeof each === 'string');
    if (range !== undefined) return { range, isInherited: !own.includes(folder) };
  }
  return null;
}
