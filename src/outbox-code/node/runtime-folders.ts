// A copy of the runtime has the folders of its sources. Under a module's name it has a forwarder, if code may import that.
import path from 'node:path';
import { isRelative, replaceSpecifiers } from '../../core/import-specifiers.js';
import type { NewFile } from '../../core/outcome.js';
import { pathInCopy, type Layout } from '../../workspace/layout.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import {
  isEntryPoint,
  isInLibrary,
  listModulePaths,
  toModuleName,
  toSourcePath,
  toSpecifier,
} from '../../workspace/runtime-modules.js';
import type { CodeStyle } from './code-style.js';
import { oncePerText } from '../../core/memo.js';

/** Moves the runtime's files from their names to their folders, and adds the forwarders of the entry points. */
export function inFolders(service: Layout, files: readonly NewFile[], style: CodeStyle): NewFile[] {
  const placeOf = oncePerText((file: string): string => {
    const name = findInRuntime(service, file);
    return name === null ? file : pathInCopy(service, name);
  });
  const moved = files.map(({ file, content }) => {
    const name = findInRuntime(service, file);
    if (name === null || !isInLibrary(name)) return { file, content };
    const redirect = (specifier: string): string =>
      isRelative(specifier) ? toSpecifier(placeOf(file), placeOf(joinPath(file, '..', specifier))) : specifier;
    return { file: placeOf(file), content: replaceSpecifiers(content, redirect) };
  });
  const isEntry = ({ file }: NewFile): boolean => isEntryPoint(findInRuntime(service, file) ?? '');
  return [...moved, ...renderForwarders(service, moved, style).filter(isEntry)];
}

/** Returns a forwarder for each other path that the module of one of these files has had. */
export function renderForwarders(service: Layout, files: readonly NewFile[], style: CodeStyle): NewFile[] {
  return files.flatMap(({ file: target }) => {
    const source = findInRuntime(service, target);
    if (source === null || toSourcePath(toModuleName(source)) !== source) return [];
    const others = listModulePaths(toModuleName(source)).filter((name) => name !== source);
    return others.map((name) => {
      const specifier = toSpecifier(name, source).replace(/\.[jt]s$/, style.importExtension);
      const comment = isEntryPoint(name)
        ? '// An entry point of the runtime.'
        : '// Earlier releases had this path. You can delete this file if your code does not import it.';
      const code =
        style.language === 'cjs' ? `module.exports = { ...require('${specifier}') };` : `export * from '${specifier}';`;
      return { file: joinPath(service.runtime ?? '', name), content: `${comment}\n${code}\n` };
    });
  });
}

/** Returns a file's path within the service's copy, or null if it lies outside. */
function findInRuntime({ runtime }: Layout, file: string): string | null {
  return runtime !== undefined && isInFolder(file, runtime) ? path.posix.relative(runtime, file) : null;
}
