import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import { isRelative, replaceSpecifiers } from '../../core/import-specifiers.js';
import type { NewFile } from '../../core/outcome.js';
import { isRuntimeFile, isSettingsFile, pathInLayout } from '../../workspace/layout.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { hasTemplate } from './files.js';

type Placed = Pick<ServiceConfig, 'outbox' | 'runtime' | 'runtimeImport'>;

/** Parts the team's files from the run time, and corrects the imports between the two. */
export function inLayout(service: Placed, files: readonly NewFile[]): NewFile[] {
  if (service.runtime === undefined) return [...files];
  const rendered = new Set(files.map(({ file }) => withoutExtension(file)));
  const placeOf = (file: string): string => {
    if (!isInFolder(file, service.outbox) || isRuntimeFile(service, file)) return file;
    const name = path.posix.relative(service.outbox, file);
    // A route may import a file that the project itself keeps in the outbox folder.
    const isGenerated =
      rendered.has(withoutExtension(file)) ||
      isSettingsFile(name) ||
      hasTemplate(`outbox/${withoutExtension(name)}.ts`);
    return isGenerated ? pathInLayout(service, name) : file;
  };
  return files.map(({ file, content }) => ({
    file: placeOf(file),
    content: replaceSpecifiers(content, (specifier) =>
      isRelative(specifier)
        ? specifierInLayout(service, placeOf(file), placeOf(joinPath(file, '..', specifier)))
        : specifier,
    ),
  }));
}

/** Returns the specifier by which a file imports a generated one. `target` has the extension that the specifier needs. */
export function specifierInLayout({ runtime, runtimeImport }: Placed, from: string, target: string): string {
  if (runtime !== undefined && runtimeImport !== undefined && isInFolder(target, runtime) && !isInFolder(from, runtime))
    return `${runtimeImport}/${path.posix.relative(runtime, target)}`;
  const relative = path.posix.relative(path.posix.dirname(from), target);
  return relative.startsWith('../') ? relative : `./${relative}`;
}

export function withoutExtension(file: string): string {
  return file.replace(/\.[jt]s$/, '');
}
