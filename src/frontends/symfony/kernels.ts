import { isInFolder, isOfTests, joinPath } from '../../workspace/paths.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { findFiles } from './glob.js';

/** One container of an application. Most have one; some have one per folder in `apps`. */
export interface Kernel {
  /** The folder that holds its `config` or `app/config`. */
  readonly folder: string;
  /** The files of its class and of the extensions of the project's bundles, which may configure more. */
  readonly classFiles: readonly string[];
  /** What Symfony loads by convention, in order. */
  readonly files: readonly string[];
}

const EXTENSIONS = '{php,xml,yaml,yml}';
const KERNEL_CLASS = /\bextends\s+[\w\\]*Kernel\b/;

/** Returns the kernels under one composer.json; at least one. */
export function findKernels(workspace: Workspace, root: string): readonly Kernel[] {
  const own = ownFiles(workspace, root);
  const nested = own
    .filter((file) => file.endsWith('/config/bundles.php'))
    .map((file) => joinPath(file, '../..'))
    .filter((folder) => folder !== root);
  const extensions = own.filter((file) => /\/DependencyInjection\/\w+Extension\.php$/.test(file));
  const shared = [...bundleFiles(own, extensions), ...conventionalFiles(workspace, root)];
  const classes = own.filter((file) => file.endsWith('Kernel.php') && KERNEL_CLASS.test(workspace.read(file) ?? ''));
  // Of several classes, the one nearest to the top is the application's.
  const classIn = (folder: string): readonly string[] =>
    classes
      .filter((file) => (nested.findLast((each) => isInFolder(file, each)) ?? root) === folder)
      .sort((a, b) => a.split('/').length - b.split('/').length)
      .slice(0, 1);
  const hasMain = nested.length === 0 || (classIn(root).length > 0 && conventionalFiles(workspace, root).length > 0);
  return [...(hasMain ? [root] : []), ...nested].map((folder) => ({
    folder,
    classFiles: [...extensions, ...classIn(folder)],
    files: folder === root ? shared : [...shared, ...conventionalFiles(workspace, folder)],
  }));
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
function bundleFiles(files: readonly string[], extensions: readonly string[]): readonly string[] {
  const bundles = new Set(extensions.map((file) => joinPath(file, '../..')));
  const servicesFile = /^(.*)\/Resources\/config\/services(?:\/[^/]+)?\.(?:php|xml|ya?ml)$/;
  return files.filter((file) => bundles.has(servicesFile.exec(file)?.[1] ?? ''));
}

function conventionalFiles(workspace: Workspace, folder: string): readonly string[] {
  const find = (glob: string): readonly string[] => findFiles(workspace, joinPath(folder, `${glob}.${EXTENSIONS}`));
  const [legacy] = [...find('app/config/config_prod'), ...find('app/config/config')];
  return [
    ...(legacy === undefined ? [] : [legacy]),
    ...['config/packages/*', 'config/packages/prod/**/*', 'config/services', 'config/services_prod'].flatMap(find),
  ];
}
