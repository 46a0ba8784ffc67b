import { isInFolder, isOfTests, joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { autoloaded, composerPackages, findComposerManifests } from '../../workspace/composer.js';
import { findFiles } from './glob.js';
import { applicationFiles } from '../../workspace/php-sources.js';
import { findKernelClasses, type KernelClass } from './kernel-classes.js';
import { constantReader } from './php/constants.js';
import { readKernelFolder } from './php/read-php.js';
import { readObject } from '../../workspace/json.js';

/** One container of an application. Most have one; some have one per folder in `apps`. */
export interface Kernel {
  /** The folder that holds its `config` or `app/config`. */
  readonly folder: string;
  /** The file of its class; null if none was found. */
  readonly file: string | null;
  /** The class or trait that says what is loaded; null if Symfony's default does. */
  readonly configuringFile: string | null;
  readonly projectDir: string;
  readonly configDir: string;
  /** The files of its class and of the extensions of the project's bundles, which may configure more. */
  readonly classFiles: readonly string[];
  /** What Symfony loads by convention, in order. */
  readonly files: readonly string[];
}

const EXTENSIONS = '{php,xml,yaml,yml}';
const CONFIGURES = /\bfunction\s+(?:configureContainer|registerContainerConfiguration)\b/;

/** Returns the kernels under one composer.json; at least one. */
export function findKernels(workspace: Workspace, root: string): readonly Kernel[] {
  const own = ownFiles(workspace, root);
  const nested = own
    .filter((file) => file.endsWith('/config/bundles.php'))
    .map((file) => joinPath(file, '../..'))
    .filter((folder) => folder !== root);
  const extensions = own.filter((file) => /\/DependencyInjection\/\w+Extension\.php$/.test(file));
  const shared = [...bundleFiles(workspace, own, extensions), ...conventionalFiles(workspace, root)];
  const classes = findKernelClasses(workspace, root, own).map((each) =>
    describeClass(workspace, root, each, nested.findLast((folder) => isInFolder(each.file, folder)) ?? root),
  );
  // Without configuration of its own, a class at the top is only the base of the applications below it.
  const isBase = ({ file, configDir, configuringFile }: Described): boolean =>
    configDir === joinPath(root, 'config') &&
    conventionalFiles(workspace, root).length === 0 &&
    ((nested.length > 0 && !nested.some((folder) => isInFolder(file ?? '', folder))) ||
      (classes.length > 1 && configuringFile === null && nested.length === 0));
  const booted = classes.filter((each) => !isBase(each));
  const classless = (nested.length + booted.length === 0 ? [root] : nested)
    .map((folder) => ({ folder, projectDir: folder, configDir: joinPath(folder, 'config') }))
    .filter(({ folder, configDir }) => !booted.some((each) => each.folder === folder || each.configDir === configDir))
    .map((folders) => ({ ...folders, file: null, configuringFile: null, classFiles: [] }));
  const order = ({ folder }: Described): number => nested.indexOf(folder);
  return [...booted, ...classless]
    .sort((a, b) => order(a) - order(b))
    .map((kernel) => ({
      ...kernel,
      classFiles: [...extensions, ...kernel.classFiles],
      files: [
        ...new Set([
          ...shared,
          ...conventionalFiles(workspace, kernel.folder),
          ...conventionalFiles(workspace, kernel.folder, kernel.configDir),
        ]),
      ],
    }));
}

type Described = Omit<Kernel, 'files'>;

/** `around` is the nearest folder with a `config/bundles.php`. */
function describeClass(workspace: Workspace, root: string, { file, lineage }: KernelClass, around: string): Described {
  const constant = constantReader(workspace, root);
  const sources = lineage.map((each) => ({
    file: each,
    text: workspace.read(each) ?? '',
    constant,
    report: () => undefined,
  }));
  const folderBy = (method: string, projectDir: string): string | null | undefined => {
    const source = sources.find(({ text }) => text.includes(`function ${method}(`));
    return source && readKernelFolder(source, method, projectDir);
  };
  const stated = folderBy('getProjectDir', root);
  // Symfony's own method returns the folder of composer.json. A parent class from a package may have another.
  const isDefault = stated === undefined && sources.some(({ text }) => /\\HttpKernel\\Kernel\b/.test(text));
  const projectDir = stated ?? (isDefault ? root : around);
  const folder = projectDir === root ? around : projectDir;
  const configuring = sources.filter(({ text }) => CONFIGURES.test(text));
  const callsParent = /\bparent::(?:configureContainer|registerContainerConfiguration)\b/.test(
    configuring[0]?.text ?? '',
  );
  const overridden = callsParent ? [] : configuring.slice(1);
  return {
    file,
    folder,
    projectDir,
    configDir: folderBy('getConfigDir', projectDir) ?? joinPath(folder, 'config'),
    configuringFile: configuring[0]?.file ?? null,
    classFiles: sources
      .filter((each) => !overridden.includes(each))
      .map((each) => each.file)
      .reverse(),
  };
}

/** Leaves out dependencies, tests, and the projects of other composer.json files, but for packages that this one autoloads. */
function ownFiles(workspace: Workspace, root: string): readonly string[] {
  const files = applicationFiles(workspace, root).filter((file) => {
    const relative = root === '.' || !isInFolder(file, root) ? file : file.slice(root.length + 1);
    return !/^var\/|(?:^|\/)Tests\//.test(relative) && !isOfTests(relative);
  });
  const loaded = autoloaded(workspace, root).filter(({ folder }) => folder !== root);
  const isPackage = (project: string): boolean =>
    loaded.some(({ folder }) => isInFolder(project, folder) || isInFolder(folder, project)) &&
    conventionalFiles(workspace, project).length === 0;
  const projects = files
    .filter((file) => file.endsWith('/composer.json'))
    .map((file) => joinPath(file, '..'))
    .filter((folder) => folder !== root && !isPackage(folder));
  return files.filter((file) => !projects.some((project) => isInFolder(file, project)));
}

/** Returns an application's own files, and those of the packages that it requires from its own repository. */
export function findBundledFiles(workspace: Workspace, root: string): readonly string[] {
  const required = composerPackages(workspace, root, ['require']);
  const isRequired = (folder: string): boolean =>
    required.has(String(readObject(workspace, joinPath(folder, 'composer.json'))['name']));
  const packages = findComposerManifests(workspace).map((manifest) => manifest.root);
  return [...new Set([root, ...packages.filter(isRequired)].flatMap((folder) => ownFiles(workspace, folder)))];
}

/** The services of the project's own bundles, which the application's configuration overrides. */
function bundleFiles(workspace: Workspace, files: readonly string[], extensions: readonly string[]): readonly string[] {
  const bundles = new Set(extensions.map((file) => joinPath(file, '../..')));
  const servicesFile = /^(.*)\/Resources\/config\/services(?:\/[^/]+)?\.(?:php|xml|ya?ml)$/;
  const named = new Set(
    extensions.flatMap((file) =>
      [...(workspace.read(file) ?? '').matchAll(/->load\(\s*['"]([\w./-]+\.(?:php|ya?ml))['"]/g)].flatMap(
        ([, name = '']) => ['Resources/config', '../config'].map((folder) => joinPath(file, '../..', folder, name)),
      ),
    ),
  );
  return files.filter((file) => named.has(file) || bundles.has(servicesFile.exec(file)?.[1] ?? ''));
}

function conventionalFiles(
  workspace: Workspace,
  folder: string,
  configDir = joinPath(folder, 'config'),
): readonly string[] {
  const find = (...glob: string[]): readonly string[] => findFiles(workspace, `${joinPath(...glob)}.${EXTENSIONS}`);
  const [legacy] = [...find(folder, 'app/config/config_prod'), ...find(folder, 'app/config/config')];
  return [
    ...(legacy === undefined ? [] : [legacy]),
    ...['packages/*', 'packages/prod/**/*', 'services', 'services_prod'].flatMap((glob) => find(configDir, glob)),
  ];
}
