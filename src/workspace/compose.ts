import { isInFolder, isOfTests, joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

/** Tells MariaDB from MySQL by the images in the Compose files nearest to a folder. Null if they have neither, or both. */
export function composedDatabase(workspace: Workspace, root: string): 'mysql' | 'mariadb' | null {
  const files = composeFiles(workspace);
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

const SERVER =
  /^[^#\n]*?(?:\bimage\s*:\s*['"]?(?:[\w.-]+\/)*(postgres|postgis|mysql|mariadb)(?:ql)?(?![\w-])|\b(postgres|mysql|mariadb)(?:ql)?:\/\/)/gm;

/** Returns the one SQL server that the images and addresses nearest to a folder name, in `.env` and YAML files. MariaDB counts as MySQL. */
export function namedDatabase(workspace: Workspace, root: string): 'postgresql' | 'mysql' | null {
  const files = workspace.files().filter((file) => /\.ya?ml$|(?:^|\/)\.env[\w.-]*$/.test(file) && !isOfTests(file));
  for (let folder = root; ; folder = joinPath(folder, '..')) {
    const [database, other] = new Set(
      files
        .filter((file) => isInFolder(file, folder))
        .flatMap((file) => [...(workspace.read(file) ?? '').matchAll(SERVER)])
        .map(([, image, scheme]) => ((image ?? scheme)?.startsWith('postg') === true ? 'postgresql' : 'mysql')),
    );
    if (database !== undefined) return other === undefined ? database : null;
    if (folder === '.' || folder.startsWith('..')) return null;
  }
}

function composeFiles(workspace: Workspace): readonly string[] {
  return workspace.files().filter((file) => /(?:^|\/)(?:docker-)?compose[\w.-]*\.ya?ml$/.test(file));
}

/** Whether the project's Compose files start MongoDB, and every time as a member of a replica set. */
export function composesReplicaSet(workspace: Workspace): boolean {
  const servers = composeFiles(workspace)
    .map((file) => (workspace.read(file) ?? '').replace(/(?:^|\s)#.*$/gm, ''))
    .flatMap((text) => text.split(new RegExp(`^${/^services:\s*\n( +)/m.exec(text)?.[1] ?? '  '}(?=\\S)`, 'm')))
    .filter((service) => /\bimage\s*:\s*['"]?(?:[\w.-]+\/)*mongo(?:db(?:-community-server)?)?(?![\w/-])/.test(service));
  // A second container often only initiates the set.
  return (
    servers.length > 0 &&
    servers.every((service) => /--replSet\b|MONGODB_REPLICA_SET_MODE|\brs\.initiate\(/.test(service))
  );
}
