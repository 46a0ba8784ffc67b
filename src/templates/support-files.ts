import path from 'node:path';
import type { ServiceConfig, TablesConfig } from '../core/config.js';
import type { NewFile } from '../core/outcome.js';
import { isInFolder, joinPath } from '../workspace/paths.js';
import type { Workspace } from '../workspace/workspace.js';
import { codeStyleOf } from './code-style.js';
import { hasTemplate } from './files.js';
import { inLanguage } from './javascript/convert.js';
import { findCodeFile } from './language.js';
import { placeWithImports } from './place.js';

/** Returns a template such as `buses/kafkajs.ts` and the templates that it imports, except those that the service has. */
export function renderSupportFiles(
  workspace: Workspace,
  service: ServiceConfig,
  tables: TablesConfig,
  template: string,
): NewFile[] {
  const style = codeStyleOf(workspace, service);
  const files = inLanguage(placeWithImports({ service, tables, style }, [template]), style);
  return files.filter(({ file }) => workspace.read(file) === null);
}

/** Returns the files in `buses/` that rewrites have added to a service, and what they import, as they are written today. */
export function renderPresentBuses(workspace: Workspace, service: ServiceConfig, tables: TablesConfig): NewFile[] {
  const style = codeStyleOf(workspace, service);
  const names = workspace
    .files()
    .filter((file) => isInFolder(file, joinPath(service.outbox, 'buses')))
    .map((file) => path.posix.relative(service.outbox, file).replace(/\.js$/, '.ts'))
    .filter((name) => hasTemplate(`outbox/${name}`));
  return inLanguage(placeWithImports({ service, tables, style }, names), style);
}

/** Returns the files of `withInbox` that rewrites have added to a service, and what they import, as they are written today. */
export function renderPresentInboxScope(workspace: Workspace, service: ServiceConfig, tables: TablesConfig): NewFile[] {
  const style = codeStyleOf(workspace, service);
  const names = ['with-inbox', 'scope', 'enlist', 'capture']
    .filter((name) => findCodeFile(workspace, service, name) !== null)
    .map((name) => `${name}.ts`);
  return names.includes('with-inbox.ts') ? inLanguage(placeWithImports({ service, tables, style }, names), style) : [];
}
