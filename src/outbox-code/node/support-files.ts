import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { defaultTables } from '../../sql/tables.js';
import { isSettingsFile } from '../../workspace/layout.js';
import { sharedPoolOf } from '../../workspace/shared-pools.js';
import type { Workspace } from '../../workspace/workspace.js';
import { codeStyleOf } from './code-style.js';
import { withPoolName } from './join.js';
import { renderWithImports } from './place.js';

/** Returns the settings, and the files that the named modules need beside the package, be they there or not. */
export function renderServiceFiles(
  workspace: Workspace,
  service: ServiceConfig,
  tables: TablesConfig,
  stems: readonly string[],
): NewFile[] {
  const names = stems.map((stem) => `${stem}.ts`);
  const files = renderWithImports({ service, tables, style: codeStyleOf(workspace, service) }, names);
  return withPoolName(files, sharedPoolOf(workspace, service) ?? service.root);
}

/** Like `renderServiceFiles`, for a service that has its settings. It leaves out the files that are there. */
export function renderMissingFiles(workspace: Workspace, service: ServiceConfig, stems: readonly string[]): NewFile[] {
  return renderServiceFiles(workspace, service, defaultTables, stems).filter(
    ({ file }) => !isSettingsFile(file) && workspace.read(file) === null,
  );
}
