import { foldersUp, isOfTests, joinPath } from './paths.js';
import type { Workspace } from './workspace.js';

const SETTINGS = /(?:^|\/)(?:[\w.-]*compose[\w.-]*|doctrine)\.ya?ml$/;
const dotenvFiles = ['.env', '.env.dist', '.env.example', '.env.prod'];
const IMAGE =
  /^[^#\n]*\bimage\s*:\s*['"]?(?:\$\{\w+:?-)?(?:[\w.-]+\/)*mysql(?:-server)?:(?:\$\{\w+:?-)?(\d+)(?:\.(\d+))?/gm;
/** Doctrine's. Only MySQL has had a version 5, and MariaDB's begins with '5.5.5-'. */
const SERVER_VERSION = /^[^#\n]*\bserver_?version\s*[=:]\s*['"]?(\d+)(?:\.(\d+))?(?!.*mariadb)/gim;

/** Returns the newest MySQL that the settings nearest to a folder name, if that is older than 8. */
export function findOldMysql(
  workspace: Workspace,
  root: string,
): { readonly file: string; readonly version: string } | null {
  const files = workspace.files().filter((file) => SETTINGS.test(file) && !isOfTests(file));
  for (const folder of foldersUp(root)) {
    // Below a parent folder, the settings may be those of another service.
    const isNear = (file: string): boolean =>
      folder === root ? root === '.' || file.startsWith(`${root}/`) : joinPath(file, '..') === folder;
    const [newest] = [...dotenvFiles.map((name) => joinPath(folder, name)), ...files.filter(isNear)]
      .flatMap((file) =>
        [IMAGE, SERVER_VERSION]
          .flatMap((pattern) => [...(workspace.read(file) ?? '').matchAll(pattern)])
          // The image 'mysql:5' is 5.7.
          .map(([, major, minor = '7']) => ({ file, version: `${major}.${minor}` })),
      )
      .toSorted((one, other) => Number(other.version) - Number(one.version));
    if (newest !== undefined) return Number(newest.version) < 8 ? newest : null;
  }
  return null;
}
