import { isInFolder, isOfTests, joinPath } from '../../workspace/paths.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { findFiles } from './glob.js';

/** One container of an application. Most have one; some have one per folder in `apps`. */
export interface Kernel {
  /** The folder that holds its `config` or `app/config`. */
  readonly folder: string;
  /** The file of its class, which may import more; null if there is none. */
  readonly classFile: string | null;
  /** What Symfony loads by convention, in order. */
  readonly files: readonly string[];
}

const EXTENSIONS = '{php,xml,yaml,yml}';

/** Returns the kernels under one composer.json; at least one. */
export function findKernels(workspace: Workspace, root: string): readonly Kernel[] {
  const own = ownFiles(workspace, root);
  const nested = own
    .filter((file) => file.endsWith('/config/bundles.php'))
    .map((file) => joinPath(file, '../..'))
    .filter((folder) => folder !== root);
  const shared = [...bundleFiles(own), ...conventionalFiles(workspace, root)];
  const classFiles = own.filter((file) => /(?:^|\/)(?:src|app)\/\w*Kernel\.php$/.test(file));
  const classIn = (folder: string): string | null =>
    classFiles.find((file) => joinPath(file, '../..') === folder) ?? null;
  const main = { folder: root, classFile: classIn(root), files: shared };
  const others = nested.map((folder) => ({
    folder,
    classFile: classIn(folder),
    files: [...shared, ...conventionalFiles(workspace, folder)],
  }));
  return others.length === 0 || main.classFile !== null ? [main, ...others] : others;
}

/** Leaves out dependencies, tests, and the projects of other composer.json files. */
function ownFiles(workspace: Workspace, root: string): readonly string[] {
  const files = filesIn(workspace, root).filter((file) => {
    const relative = root === '.' ? file : file.slice(root.length + 1);
    return !/^var\/|(?:^|\/)vendor\//.test(relative) && !isOfTests(relative);
  });
  const projects = files
    .filter((file) => file.endsWith('/composer.json'))
    .map((file) => joinPath(file, '..'))
    .filter((folder) => folder !== root);
  return files.filter((file) => !projects.some((project) => isInFolder(file, project)));
}

/** The services of the project's own bundles, which the application's configuration overrides. */
function bundleFiles(files: readonly string[]): readonly string[] {
  const bundles = new Set(
    files.flatMap((file) => /^(.*)\/DependencyInjection\/\w+Extension\.php$/.exec(file)?.[1] ?? []),
  );
  return files.filter((file) =>
    bundles.has(/^(.*)\/Resources\/config\/services\.(?:php|xml|ya?ml)$/.exec(file)?.[1] ?? ''),
  );
}

function conventionalFiles(workspace: Workspace, folder: string): readonly string[] {
  const find = (glob: string): readonly string[] => findFiles(workspace, joinPath(folder, `${glob}.${EXTENSIONS}`));
  const [legacy] = [...find('app/config/config_prod'), ...find('app/config/config')];
  return [
    ...(legacy === undefined ? [] : [legacy]),
    ...['config/packages/*', 'config/packages/prod/**/*', 'config/services', 'config/services_prod'].flatMap(find),
  ];
}
