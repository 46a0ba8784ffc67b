import { dbMigrateTool } from './db-migrate.js';
import { doctrineTool } from './doctrine/tool.js';
import { drizzleTool } from './drizzle/index.js';
import { knexTool } from './knex.js';
import { kyselyTool } from './kysely.js';
import { mikroOrmTool } from './mikro-orm/index.js';
import { nodePgMigrateTool } from './node-pg-migrate.js';
import { prismaTool } from './prisma/index.js';
import { wrapComments } from './script.js';
import { sequelizeTool } from './sequelize.js';
import { dbmateTool, flywayTool, gooseTool, numberedTool, pairsTool } from './sql-files.js';
import type { MigrationTool } from './tool.js';
import { typeormTool } from './typeorm/index.js';

/** Every migration tool that is written for. */
export const migrationTools: readonly MigrationTool[] = [
  typeormTool,
  prismaTool,
  doctrineTool,
  knexTool,
  sequelizeTool,
  kyselyTool,
  mikroOrmTool,
  drizzleTool,
  nodePgMigrateTool,
  dbMigrateTool,
  dbmateTool,
  gooseTool,
  flywayTool,
  pairsTool,
  numberedTool,
].map(withTidyFiles);

/** What the tool writes gets comments of the usual width, and the line ends of the newest migration. */
function withTidyFiles(tool: MigrationTool): MigrationTool {
  return {
    ...tool,
    write(migration, found, project) {
      const files = tool
        .write(migration, found, project)
        .map(({ file, content }) => ({ file, content: /\.[cm]?[jt]s$/.test(file) ? wrapComments(content) : content }));
      return found.files.at(-1)?.text.includes('\r\n') === true
        ? files.map(({ file, content }) => ({ file, content: content.replace(/\r?\n/g, '\r\n') }))
        : files;
    },
  };
}
