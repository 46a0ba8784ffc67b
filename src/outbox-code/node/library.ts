// A shared library cannot import a service's outbox, and does not depend on the package. Its generated folder passes each
// call on to the service that runs it.
import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import { listPublicExports } from '../../workspace/runtime-modules.js';
import { sharedPoolOf } from '../../workspace/shared-pools.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { hasTemplate, readTemplate } from '../common/files.js';
import { codeStyleOf } from './code-style.js';
import { inLanguage } from './javascript/convert.js';
import { withPoolName } from './join.js';
import { withoutExtension } from './layout.js';
import { adapt, importsOf } from './place.js';

/** Returns the named files of a library's folder and what they import, except those that it has. */
export function renderLibraryFiles(workspace: Workspace, library: ServiceConfig, names: readonly string[]): NewFile[] {
  return placeLibraryFiles(workspace, library, names).filter(({ file }) => workspace.read(file) === null);
}

/** Returns the generated files that a library has, and what they import, as they are written today. */
export function renderPresentLibrary(workspace: Workspace, library: ServiceConfig): NewFile[] {
  const names = filesIn(workspace, library.outbox)
    .map((file) => `${withoutExtension(path.posix.relative(library.outbox, file))}.ts`)
    .filter((name) => readSource(name) !== null);
  return placeLibraryFiles(workspace, library, names);
}

function placeLibraryFiles(workspace: Workspace, library: ServiceConfig, names: readonly string[]): NewFile[] {
  const style = codeStyleOf(workspace, library);
  const files: NewFile[] = [];
  // A library's folder is recognised by `service-scope`. The loop also visits the names that it adds.
  const targets = new Set([...names, 'service-scope.ts']);
  for (const target of targets) {
    const source = readSource(target);
    if (source === null) throw new Error(`A library cannot have '${target}'.`);
    files.push({ file: joinPath(library.outbox, target), content: adapt(source, style) });
    for (const name of importsOf(target, source)) targets.add(name);
  }
  const attributes = { file: joinPath(library.outbox, '.gitattributes'), content: '* linguist-generated\n' };
  return [...inLanguage(withPoolName(files, sharedPoolOf(workspace, library) ?? library.root), style), attributes];
}

function readSource(name: string): string | null {
  if (hasTemplate(`outbox/library/${name}`)) return readTemplate(`outbox/library/${name}`);
  if (name === 'pool-registry.ts') return readTemplate(`outbox/${name}`);
  const buses = name.startsWith('buses/') ? listPublicExports(withoutExtension(name)) : null;
  if (buses === null) return null;
  const lines = buses.map((bus) => `export const ${bus} = lendBus('${bus}');\n`);
  return `import { lendBus } from '../service-scope.js';\n\n${lines.join('')}`;
}
