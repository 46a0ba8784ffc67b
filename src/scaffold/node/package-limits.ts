import type { ServiceConfig } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { isSettingsFile } from '../../workspace/layout.js';
import { version } from '../../workspace/package.js';
import type { Change } from '../../workspace/sink.js';
import type { Workspace } from '../../workspace/workspace.js';
import { inheritedVersion, installedVersion } from './compiler-settings.js';
import { packCommand } from '../../workspace/runtime-package.js';

/** A copy is adapted to an older Mongoose. An older Jest cannot resolve a package's `exports`. */
const oldestMajors = { mongoose: 7, jest: 28 };

/** Returns why a service cannot have the run time as a package, as a sentence. Returns null if it can. */
export function findPackageObstacle(workspace: Workspace, service: ServiceConfig): string | null {
  const { name, root } = service;
  const tooOld = (library: string): string =>
    `The run time's package needs ${library} or later, and '${name}' has an older one.`;
  for (const [library, oldest] of Object.entries(oldestMajors)) {
    if (library === 'mongoose' && service.orm !== library) continue;
    const found = inheritedVersion(workspace, root, library) ?? installedVersion(workspace, root, library);
    if (found !== null && found[0] < oldest) return tooOld(`${library} ${oldest}`);
  }
  return null;
}

/** Returns the step that the team has to take if these changes ask for another version of the package. */
export function findPackageUpgrade(changes: readonly Change[]): Reason[] {
  const needed = (text: string | null): string | undefined => /\bminVersion: ['"]([^'"]+)/.exec(text ?? '')?.[1];
  return changes
    .filter(({ file, before, after }) => isSettingsFile(file) && needed(before) !== needed(after))
    .map(({ file }) => ({
      code: 'runtime-package-outdated',
      message: `'${file}' now needs version ${version()} of the run time's package, and throws with an older one. Make it with '${packCommand()}', and install it before you deploy.`,
    }));
}
