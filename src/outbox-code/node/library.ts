import path from 'node:path';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { codeStyleOf } from './code-style.js';
import { hasTemplate, readTemplate } from '../common/files.js';
import { inLanguage } from './javascript/convert.js';
import { adapt, importsOf, placeTemplate } from './place.js';
import { withPoolName } from './join.js';
import { withoutExtension } from './layout.js';
import { packageOf } from '../../workspace/libraries.js';
import { readRuntimeModule } from '../../workspace/runtime-modules.js';
import { packageName, usesPackage } from '../../workspace/runtime-package.js';
import { sharedPoolOf } from '../../workspace/shared-pools.js';

/** Returns the named files of a shared library's outbox folder and what they import, except those that it has. */
export function renderLibraryFiles(
  workspace: Workspace,
  { library, service }: Readonly<Record<'library' | 'service', ServiceConfig>>,
  tables: TablesConfig,
  names: readonly string[],
): NewFile[] {
  const sharesDependency =
    usesPackage(service) && packageOf(workspace, library.root)?.root === packageOf(workspace, service.root)?.root;
  const hasPackage = importsPackage(workspace, library) ?? sharesDependency;
  return placeLibraryFiles(workspace, { library, hasPackage }, tables, names).filter(
    ({ file }) => workspace.read(file) === null,
  );
}

/** Whether a library's folder takes the runtime's modules from the package. Undefined if it has no files yet. */
function importsPackage(workspace: Workspace, { outbox }: ServiceConfig): boolean | undefined {
  const [text] = ['logger.ts', 'logger.js'].flatMap((name) => workspace.read(joinPath(outbox, name)) ?? []);
  return text?.includes(`${packageName}/`);
}

/** Returns the generated files that a shared library has, and what they import, as they are written today. */
export function renderPresentLibrary(workspace: Workspace, library: ServiceConfig, tables: TablesConfig): NewFile[] {
  const names = workspace
    .files()
    .filter((file) => isInFolder(file, library.outbox))
    .map((file) => path.posix.relative(library.outbox, file).replace(/\.js$/, '.ts'))
    .filter((name) => hasTemplate(isCopied(name) ? `outbox/${name}` : `outbox/library/${name}`));
  return placeLibraryFiles(
    workspace,
    { library, hasPackage: importsPackage(workspace, library) === true },
    tables,
    names,
  );
}

/** A library gets these files as a service does. The others forward to the service. */
function isCopied(name: string): boolean {
  const copied = ['legacy-send.ts', 'logger.ts', 'pool-registry.ts', 'recover-with.ts'];
  return name.startsWith('buses/') || copied.includes(name);
}

function placeLibraryFiles(
  workspace: Workspace,
  { library, hasPackage }: { readonly library: ServiceConfig; readonly hasPackage: boolean },
  tables: TablesConfig,
  names: readonly string[],
): NewFile[] {
  const style = codeStyleOf(workspace, library);
  const files: NewFile[] = [];
  // The loop also visits the names that it adds.
  const targets = new Set(names);
  // By this file a library's folder is recognised.
  if (targets.has('join.ts') || targets.has('register-database.ts')) targets.add('service-scope.ts');
  for (const target of targets) {
    const own = readOwnText(target, hasPackage);
    const placed =
      own === null
        ? placeTemplate({ service: library, tables, style }, { template: `outbox/${target}`, target })
        : { file: joinPath(library.outbox, target), content: adapt(own, style) };
    files.push(placed);
    for (const name of importsOf(target, placed.content)) targets.add(name);
  }
  const attributes = {
    file: joinPath(library.outbox, '.gitattributes'),
    content: readTemplate('outbox/gitattributes'),
  };
  return [...inLanguage(withPoolName(files, sharedPoolOf(workspace, library) ?? library.root), style), attributes];
}

/** Returns the text of a file that a library does not get as a copy, or null. The package's modules in it have no settings. */
function readOwnText(name: string, hasPackage: boolean): string | null {
  if (hasTemplate(`outbox/library/${name}`)) {
    const text = readTemplate(`outbox/library/${name}`);
    return hasPackage ? text.replaceAll('./brokers/shared/bus.js', `${packageName}/capture`) : text;
  }
  const isInPackage = hasPackage && isCopied(name) && readRuntimeModule(name) !== null;
  return isInPackage ? `export * from '${packageName}/${withoutExtension(name)}';\n` : null;
}
