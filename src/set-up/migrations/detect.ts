import type { ServiceConfig } from '../../core/config.js';
import type { Guess } from '../../workspace/services.js';
import type { Workspace } from '../../workspace/workspace.js';
import { chooseTool, toolProject } from './choose.js';
import { explainGuess } from './guess.js';

/** Returns the service with its migration tool and folder, detected from the project if it names none. */
export function withMigrations(service: ServiceConfig, workspace: Workspace): ServiceConfig {
  if (service.migrations !== null || service.database === 'mongodb') return service;
  const chosen = chooseTool(toolProject(workspace, service), { wanted: null, directory: null });
  return 'code' in chosen
    ? service
    : { ...service, migrations: { tool: chosen.tool.id, directory: chosen.found.directory } };
}

/** Returns why the migration tool and folder of a service are a guess, if they are. */
export function findMigrationGuesses(workspace: Workspace, service: ServiceConfig): readonly Guess[] {
  if (service.migrations === null) return [];
  const project = toolProject(workspace, service);
  const chosen = chooseTool(project, { wanted: service.migrations.tool, directory: service.migrations.directory });
  const reason = 'code' in chosen ? null : explainGuess(chosen, project, service.root);
  return reason === null ? [] : [{ service: service.name, field: 'migrations', reason }];
}
