import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { isCoveredBy } from '../../core/glob.js';
import { manifestIn, parseLooseJson, toObject, toStrings } from '../../workspace/json.js';
import { foldersUp, isInFolder, joinPath } from '../../workspace/paths.js';
import { findIn } from '../../workspace/style-tools.js';
import { findTsconfig, readTsconfig, type Tsconfig } from '../../workspace/tsconfig.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { codeStyleOf } from './code-style.js';
import { extensionOf, outboxLanguage } from '../common/language.js';

/** Returns the file that starts the relay, relative to the package that is deployed. */
export function relayEntry(workspace: Workspace, service: ServiceConfig): string {
  const language = outboxLanguage(workspace, service);
  const home = packageOf(workspace, service);
  const tsconfig = buildConfig(workspace, service);
  // The compiler emits nothing for `.ts` imports unless it is told to rewrite them.
  const runsUncompiled =
    language !== 'ts' ||
    (codeStyleOf(workspace, service).importExtension === '.ts' &&
      tsconfig?.options['rewriteRelativeImportExtensions'] !== true);
  const folder = runsUncompiled ? service.outbox : compiledFolder(workspace, service, tsconfig);
  const entry = joinPath(folder, `relay/main${runsUncompiled ? extensionOf(language) : '.js'}`);
  return isInFolder(entry, home) ? path.posix.relative(home, entry) : entry;
}

/** Says how to build the relay if `nest build` bundles the service, and so makes no file but its main.js. */
export function relayBuildStep(workspace: Workspace, service: ServiceConfig): string | null {
  const { name, options } = nestProject(workspace, service);
  const { webpack, builder, deleteOutDir } = options;
  if (webpack !== true && (toObject(builder)['type'] ?? builder) !== 'webpack') return null;
  // Unlike tsc itself, Nest rewrites the aliases of `paths` in its output.
  const command = ['nest build', name ?? [], '--tsc', builder === undefined ? [] : '--builder tsc'].flat().join(' ');
  const caveat =
    deleteOutDir === true ? '. Turn off deleteOutDir in nest-cli.json, or each build deletes the other' : '';
  return `build the relay with '${command}': the units start ${relayEntry(workspace, service)}, and webpack bundles only the service${caveat}`;
}

export function packageOf(workspace: Workspace, { root }: ServiceConfig): string {
  return foldersUp(root).find((folder) => findIn(workspace, folder, ['package.json']) !== null) ?? root;
}

function nestProject(
  workspace: Workspace,
  service: ServiceConfig,
): { readonly name: string | undefined; readonly options: Readonly<Record<string, unknown>> } {
  const home = packageOf(workspace, service);
  const nest = toObject(parseLooseJson(workspace.read(joinPath(home, 'nest-cli.json')) ?? ''));
  const [name, project] =
    Object.entries(toObject(nest['projects']))
      .map(([key, value]) => [key, toObject(value)] as const)
      .find(([, { root }]) => typeof root === 'string' && joinPath(home, root) === service.root) ?? [];
  return { name, options: { ...toObject(nest['compilerOptions']), ...toObject(project?.['compilerOptions']) } };
}

function buildConfig(workspace: Workspace, service: ServiceConfig): Tsconfig | null {
  const file = foldersUp(service.root)
    .map((folder) => findIn(workspace, folder, ['tsconfig.app.json', 'tsconfig.build.json', 'tsconfig.json']))
    .find((each) => each !== null);
  return file === undefined ? findTsconfig(workspace, service.root) : readTsconfig(workspace, file);
}

function compiledFolder(workspace: Workspace, service: ServiceConfig, tsconfig: Tsconfig | null): string {
  const home = packageOf(workspace, service);
  const { outDir, rootDir } = tsconfig?.options ?? {};
  const build = String(toObject(manifestIn(workspace, home)['scripts'])['build']);
  if (typeof outDir !== 'string' && /\btsc\s*$/.test(build)) return service.outbox;
  const source = typeof rootDir === 'string' ? rootDir : commonFolder(workspace, service, tsconfig);
  return joinPath(
    typeof outDir === 'string' ? outDir : joinPath(home, 'dist'),
    path.posix.relative(isInFolder(service.outbox, source) ? source : service.root, service.outbox),
  );
}

/** Without a rootDir, the output begins at the folder that all compiled files have in common. */
function commonFolder(workspace: Workspace, service: ServiceConfig, tsconfig: Tsconfig | null): string {
  const { include, exclude = [] } = tsconfig?.globs ?? {};
  const home = tsconfig === null ? service.root : path.posix.dirname(tsconfig.file);
  const isIncluded = (file: string): boolean =>
    (include ?? [home]).some((glob) => isCoveredBy(file, glob)) && !exclude.some((glob) => isCoveredBy(file, glob));
  const source = tsconfig?.options['allowJs'] === true ? /\.[cm]?[jt]sx?$/ : /\.[cm]?tsx?$/;
  const compiled = workspace
    .files()
    .filter((file) => source.test(file) && !/(?:^|\/)\./.test(file) && isIncluded(file));
  const files = [...compiled, ...importedLibraries(workspace, service, tsconfig)];
  const folders = foldersUp(path.posix.dirname(service.outbox));
  return folders.find((folder) => files.every((file) => isInFolder(file, folder))) ?? '.';
}

/** The sources behind `paths` are compiled too, if the service imports them. */
function importedLibraries(workspace: Workspace, service: ServiceConfig, tsconfig: Tsconfig | null): readonly string[] {
  const { paths, baseUrl } = tsconfig?.options ?? {};
  const base = typeof baseUrl === 'string' ? baseUrl : packageOf(workspace, service);
  const sources = filesIn(workspace, service.root).filter((file) => file.endsWith('.ts'));
  return Object.entries(toObject(paths))
    .map(([alias, targets]) => [alias, joinPath(base, (toStrings(targets)[0] ?? '').replace(/\*.*/, ''))] as const)
    .filter(([, target]) => !isInFolder(target, service.root) && !/\bnode_modules\b|\bdist\b/.test(target))
    .filter(([alias]) => {
      const starts = ["'", '"'].map((quote) => `from ${quote}${alias.replace(/\*.*/, '')}`);
      return sources.some((file) => starts.some((start) => workspace.read(file)?.includes(start)));
    })
    .map(([, target]) => target);
}
