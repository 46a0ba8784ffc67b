// A migration is of no use in a folder that nothing runs, so set-up says when the project does not show that folder.
import type { MigrationToolId } from '../../core/config.js';
import type { Reason } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import { hasOwnConnection } from '../../workspace/standalone.js';
import type { ChosenTool } from './choose.js';
import { findToolSettings } from './owner.js';
import type { ToolProject } from './tool.js';

/** These libraries have a default folder only with their command line. */
const RUNNERS: Partial<Record<MigrationToolId, string>> = { sequelize: 'sequelize-cli', kysely: 'kysely-ctl' };

/** Returns why a tool's folder may not be the one that the project runs, or null. TypeORM's is judged by its data source. */
export function explainGuess({ tool, found }: ChosenTool, project: ToolProject, serviceRoot: string): string | null {
  const { workspace, root } = project;
  if (tool.id === 'typeorm') return null;
  if (found.files.length > 0) {
    const isOfOther = root !== serviceRoot && found.directory === tool.find(project)?.directory;
    const isIndirect = isOfOther && (hasOwnConnection(workspace, serviceRoot) || !hasOwnConnection(workspace, root));
    return isIndirect ? 'the project that has this folder does not make the connection of the service' : null;
  }
  const detected = tool.find(project);
  if (detected !== null && detected.files.length > 0) return `the other migrations are in '${detected.directory}'`;
  if (found.directory !== tool.usual(project)) return null;
  const isConfigured = findToolSettings(workspace, root).length > 0;
  // A tool that is run in a package looks into its default folder.
  const runner = RUNNERS[tool.id];
  const isDefault =
    workspace.read(joinPath(root, 'package.json')) !== null &&
    (runner === undefined || project.dependencies.has(runner));
  return isConfigured || isDefault ? null : `no migration and no settings of ${tool.title} were found`;
}

export function noteGuess(chosen: ChosenTool, project: ToolProject, serviceRoot: string): readonly Reason[] {
  const reason = explainGuess(chosen, project, serviceRoot);
  if (reason === null) return [];
  const message = `The tool and the folder '${chosen.found.directory}' are a guess: ${reason}. Make sure that something runs this migration, or set 'migrations' of the service in outboxify.json.`;
  return [{ code: 'register-migration', message }];
}
