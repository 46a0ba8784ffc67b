import { platformOf } from '../../adapters/orms.js';
import type { Reason } from '../../core/outcome.js';
import { chooseDatabase, chooseTool, toolProject, type ChosenTool } from '../migrations/choose.js';
import type { ToolProject } from '../migrations/tool.js';
import type { Dialect } from '../../sql/tables.js';
import type { MigrationRequest } from './plan.js';

export type StackRequest = Pick<MigrationRequest, 'workspace' | 'config' | 'service' | 'role' | 'tool' | 'database'>;

interface Stack extends ChosenTool {
  readonly project: ToolProject;
  readonly dialect: Dialect;
}

/** Returns the migration tool and the database that a migration is written for, or why they are not known. */
export function chooseStack(request: StackRequest): Stack | Reason {
  const { workspace, service, role } = request;
  const project = toolProject(workspace, { ...service, database: request.database ?? service.database });
  const configured = service.migrations?.tool ?? (service.orm === 'typeorm' ? service.orm : null);
  const wanted = request.tool ?? configured;
  const chosen = chooseTool(project, {
    wanted,
    directory: wanted === configured ? (service.migrations?.directory ?? null) : null,
  });
  if ('code' in chosen) return chosen;
  const { tool, found } = chosen;
  // Except with Doctrine, the outbox is the same on MySQL and MariaDB, so the user need not say which it is.
  const isEither =
    role === 'outbox' && platformOf(service) === 'node' && tool.id !== 'doctrine' && service.database === 'mysql';
  const known = service.database === 'mongodb' ? null : service.database;
  const dialect = chooseDatabase(project, {
    wanted: request.database ?? found.database ?? (isEither ? 'mysql' : null),
    detected: known ?? (tool.databases.length === 1 ? (tool.databases[0] ?? null) : null),
  });
  if (typeof dialect !== 'string') return dialect;
  if (!tool.databases.includes(dialect))
    return {
      code: 'unsupported-database',
      message: `Migrations of ${tool.title} are not written for ${dialect}.`,
    };
  return { project, tool, found, dialect };
}
