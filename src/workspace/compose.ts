import { isInFolder, joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

/** Tells MariaDB from MySQL by the images in the Compose files nearest to a folder. Null if they have neither, or both. */
export function composedDatabase(workspace: Workspace, root: string): 'mysql' | 'mariadb' | null {
  const files = workspace.files().filter((file) => /(?:^|\/)(?:docker-)?compose[\w.-]*\.ya?ml$/.test(file));
  for (let folder = root; ; folder = joinPath(folder, '..')) {
    const [image, other] = new Set(
      files
        .filter((file) => isInFolder(file, folder))
        .flatMap((file) => [
          ...(workspace.read(file) ?? '').matchAll(
            /^[^#\n]*\bimage\s*:\s*['"]?(?:\$\{\w+:?-)?(?:[\w.-]+\/)*(mariadb|mysql)\b/gm,
          ),
        ])
        .map(([, name]) => name),
    );
    if (image !== undefined && other === undefined) return image === 'mariadb' ? 'mariadb' : 'mysql';
    if (other !== undefined || folder === '.' || folder.startsWith('..')) return null;
  }
}
