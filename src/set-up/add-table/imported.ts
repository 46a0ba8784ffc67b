// Code may be written against the outbox before its set-up. The entry then exports what that code imports.
import path from 'node:path';
import type { ServiceConfig } from '../../core/config.js';
import type { Exported } from '../../outbox-code/node/entry.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import { findEntryPoint } from '../../workspace/runtime-modules.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';

const NAMED_IMPORT = /\b(?:import|const)\s*\{([^}]*)\}\s*(?:from|=\s*require\()\s*['"]([^'"]+)['"]/g;

/** Returns the runtime's functions that a service imports from its outbox folder. */
export function findImported(workspace: Workspace, { root, outbox }: ServiceConfig): readonly Exported[] {
  const folder = path.posix.basename(outbox);
  const isOfOutbox = (file: string, specifier: string): boolean => {
    const target = specifier.replace(/\/index(?:\.[jt]s)?$/, '');
    return target.startsWith('.')
      ? joinPath(file, '..', target) === outbox
      : /^(?:[@~#]\w*|src)\//.test(target) && target.endsWith(`/${folder}`);
  };
  const names = filesIn(workspace, root)
    .filter((file) => /\.[cm]?[jt]sx?$/.test(file) && !isInFolder(file, outbox))
    .flatMap((file) => {
      const text = workspace.read(file) ?? '';
      const imports = text.includes(folder) ? [...text.matchAll(NAMED_IMPORT)] : [];
      return imports.filter(({ 2: specifier = '' }) => isOfOutbox(file, specifier));
    })
    .flatMap(({ 1: list = '' }) => list.split(',').flatMap((each) => /^\s*(\w+)/.exec(each)?.[1] ?? []));
  return [...new Set(names)].flatMap((name) => {
    const stem = findEntryPoint(name);
    return stem === null || stem.startsWith('relay/') ? [] : [{ stem, names: [name] }];
  });
}
