import { joinPath } from '../../workspace/paths.js';
import { isBeside, type Workspace } from '../../workspace/workspace.js';
import { lineOf } from '../php/syntax.js';
import {
  isUnknown,
  reportIfUnknown,
  toList,
  valueAt,
  type ConfigDocument,
  type ConfigSource,
  type ConfigValue,
} from './config-value.js';
import { findFiles, isGlob } from './glob.js';
import type { Kernel } from './kernels.js';
import { readKernelConfig, readPhpConfig } from './php/read-php.js';
import { readYamlConfig } from './read-yaml.js';
import { readOnce } from './read-once.js';

export interface Loader extends Pick<ConfigSource, 'constant' | 'report'> {
  readonly workspace: Workspace;
  readonly kernel: Kernel;
}

export interface LoadedConfig {
  /** In the order in which they apply: a file's imports, the file, then its `when@prod`. */
  readonly documents: readonly ConfigDocument[];
  readonly files: readonly string[];
}

const CONFIG_FILE = /\.(?:php|xml|ya?ml)$/;

/** Loads all that a kernel loads in production. `isComplete`: every import of its class is known. */
export function loadConfig(loader: Loader): LoadedConfig & { readonly isComplete: boolean } {
  const { classFiles, files } = loader.kernel;
  const gaps: string[] = [];
  const ofClass = classFiles.flatMap((file) =>
    readKernelConfig({ ...loader, file, text: loader.workspace.read(file) ?? '' }, loader.kernel, () =>
      gaps.push(file),
    ),
  );
  const own = load(loader, ofClass, null);
  const conventional = files
    .filter((file) => !own.files.includes(file))
    .map((file) => load(loader, readFile(loader, file), file));
  const all = [...conventional, own];
  const imports = ofClass.flatMap(({ content }) => toList(content.get('imports')));
  const isComplete = gaps.length === 0 && imports.every((entry) => typeof valueAt(entry, 'resource') === 'string');
  return {
    isComplete,
    documents: all.flatMap((each) => each.documents),
    files: [...new Set(all.flatMap((each) => each.files))],
  };
}

/** `rootFile` is null for a kernel class, whose imports are often conditional: a missing one is not reported. */
export function load(loader: Loader, roots: readonly ConfigDocument[], rootFile: string | null): LoadedConfig {
  const documents: ConfigDocument[] = [];
  const files: string[] = [];
  const add = (document: ConfigDocument, importers: readonly string[]): void => {
    const imports = toList(document.content.get('imports'));
    const importer = rootFile === null && importers.length === 0 ? { ...loader, report: () => undefined } : loader;
    for (const file of imports.flatMap((entry) => importedFiles(importer, document.file, entry))) {
      if (file === document.file || importers.includes(file)) continue;
      for (const imported of readFile(loader, file)) add(imported, [...importers, document.file]);
      files.push(file);
    }
    documents.push(document);
    const production = document.content.get('when@prod');
    reportIfUnknown(isUnknown(production) ? production : undefined, 'when@prod', loader.report);
    if (production instanceof Map) add({ file: document.file, content: production }, importers);
  };
  for (const root of roots) add(root, []);
  return { documents, files: rootFile === null ? files : [...files, rootFile] };
}

function readFile(loader: Loader, file: string): readonly ConfigDocument[] {
  const text = loader.workspace.read(file);
  if (text === null) loader.report({ file, line: 1 }, 'it cannot be read as text');
  else if (file.endsWith('.php')) return readOnce({ ...loader, file, text }, readPhpConfig);
  else if (!file.endsWith('.xml')) return readOnce({ ...loader, file, text }, readYamlConfig);
  else {
    const at = text.search(/<(?:\w+:)?(?:messenger|service|prototype|import)\b/);
    if (at !== -1) loader.report({ file, line: lineOf({ text }, at) }, 'XML configuration is not supported');
  }
  return [];
}

/** Returns a path of the configuration from the project root; null if it leads into a bundle or holds a parameter. */
export function resolvePath(kernel: Kernel, file: string, written: string): string | null {
  const path = written
    .replace(/^%kernel\.project_dir%/, joinPath('/', kernel.projectDir))
    .replaceAll('%kernel.environment%', 'prod');
  if (path.startsWith('@') || path.includes('%')) return null;
  return path.startsWith('/') ? joinPath(`.${path}`) : joinPath(file, '..', path);
}

function importedFiles(loader: Loader, file: string, entry: ConfigValue): readonly string[] {
  const { workspace, kernel, report } = loader;
  const resource = entry instanceof Map ? entry.get('resource') : entry;
  reportIfUnknown(resource, 'imports', report);
  if (typeof resource !== 'string') return [];
  const path = resolvePath(kernel, file, resource);
  // The configuration of dependencies is not read.
  if (resource.startsWith('@') || /(?:^|\/)vendor\//.test(path ?? '')) return [];
  if (path !== null && !isBeside(path)) {
    if (isGlob(path)) return findFiles(workspace, path).filter((each) => CONFIG_FILE.test(each));
    const inFolder = findFiles(workspace, joinPath(path, '**')).filter((each) => CONFIG_FILE.test(each));
    if (inFolder.length > 0 || resource.endsWith('/')) return inFolder;
  }
  if (path !== null && workspace.read(path) !== null) return CONFIG_FILE.test(path) ? [path] : [];
  // parameters.yml is written at installation, from the committed parameters.yml.dist.
  if (path !== null && workspace.read(`${path}.dist`) !== null) return /\.ya?ml$/.test(path) ? [`${path}.dist`] : [];
  if ((valueAt(entry, 'ignore_errors') ?? false) !== false) return [];
  const text = workspace.read(file) ?? '';
  const written = valueAt(entry, 'line');
  const line = typeof written === 'number' ? written : lineOf({ text }, text.indexOf(resource));
  report({ file, line }, `it imports '${path ?? resource}', which is not in the project`);
  return [];
}
