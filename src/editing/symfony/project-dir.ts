import { readContainers } from '../../frontends/symfony/containers.js';
import type { Workspace } from '../../workspace/workspace.js';

/** Returns what `%kernel.project_dir%` means in a configuration file. */
export function projectDirOf(workspace: Workspace, root: string, file: string): string {
  if (!workspace.files().some((each) => each.endsWith('Kernel.php'))) return root;
  const { kernel } = readContainers(workspace, root).find(({ files }) => files.includes(file)) ?? {};
  return kernel?.file == null ? root : kernel.projectDir;
}
