import { factsOf, platformOf } from '../../adapters/orms.js';
import { migrationToolIds, type ServiceConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { Reason } from '../../core/outcome.js';
import type { Dialect } from '../../sql/tables.js';
import { composedDatabase } from '../../workspace/compose.js';
import { composerPackages } from '../../workspace/composer.js';
import { manifestIn, toObject } from '../../workspace/json.js';
import { findManifests } from '../../workspace/manifests.js';
import { isNodeModule } from '../../workspace/module-kind.js';
import { isInFolder, joinPath } from '../../workspace/paths.js';
import type { Workspace } from '../../workspace/workspace.js';
import { migrationsIn } from './existing.js';
import { findMigratingProject } from './owner.js';
import { migrationTools } from './registry.js';
import type { FoundTool, MigrationTool, ToolProject } from './tool.js';
import { isOnMongodb, PRISMA_ON_MONGODB } from '../../workspace/prisma.js';
import { hasOwnConnection } from '../../workspace/standalone.js';
import { sourceFolder } from '../../workspace/services.js';

/** The tool that a service's migrations are for. */
export interface ChosenTool {
  readonly tool: MigrationTool;
  readonly found: FoundTool;
}

/** What the tools look at: the service, or the other project of the workspace that has the migrations of its database. */
export function toolProject(
  workspace: Workspace,
  service: Pick<ServiceConfig, 'root' | 'outbox'> & Partial<Pick<ServiceConfig, 'database' | 'orm'>>,
): ToolProject {
  const own = projectAt(workspace, service);
  const isAround = (root: string): boolean => isInFolder(service.root, root);
  const at = (root: string): ToolProject => {
    if (root === service.root) return own;
    const outbox = isAround(root) ? service.outbox : joinPath(sourceFolder(workspace, root), 'outbox');
    return projectAt(workspace, { root, outbox });
  };
  const findFolder = (root: string): string | null => {
    const project = at(root);
    const tools = migrationTools.filter(({ id }) => project === own || id !== 'typeorm');
    const used = tools.find((tool) => (tool.find(project)?.files.length ?? 0) > 0);
    return used?.find(project)?.directory ?? null;
  };
  const root =
    platformOf(service) === 'symfony' ? service.root : findMigratingProject(workspace, service.root, findFolder);
  // TypeORM's folder is found through its data source, wherever that is.
  const isUnrelated =
    factsOf(service.orm).hasDataSource === true && (isAround(root) || !hasOwnConnection(workspace, root));
  return { ...(isUnrelated ? own : at(root)), database: service.database };
}

function projectAt(workspace: Workspace, { root, outbox }: Pick<ServiceConfig, 'root' | 'outbox'>): ToolProject {
  const own = workspace.files().filter((file) => isInFolder(file, root) && /\.[cm]?[jt]sx?$/.test(file));
  return {
    workspace,
    root,
    outbox,
    dependencies: packagesOf(workspace, root),
    isTypeScript: own.some((file) => /\.[cm]?tsx?$/.test(file)),
    isEsm: isNodeModule(workspace, root),
  };
}

/** What the manifests from a folder up ask for, also for development: migration tools are among it. The nearest counts. */
function packagesOf(workspace: Workspace, root: string): ReadonlyMap<string, string> {
  const packages = new Map<string, string>();
  for (let folder = root; ; folder = joinPath(folder, '..')) {
    const manifest = manifestIn(workspace, folder);
    const asked = ['dependencies', 'devDependencies', 'optionalDependencies', 'peerDependencies'].flatMap((field) =>
      Object.entries(toObject(manifest[field])),
    );
    for (const [name, version] of asked) packages.set(name, packages.get(name) ?? String(version));
    for (const name of composerPackages(workspace, folder)) packages.set(name, packages.get(name) ?? '');
    if (folder === '.' || folder.startsWith('..')) return packages;
  }
}

/** The one tool that the project uses; where there are several, the one that has migrations here; or why it can't be told. */
export function chooseTool(
  project: ToolProject,
  { wanted, directory }: { readonly wanted: string | null; readonly directory: string | null },
): ChosenTool | Reason {
  if (wanted !== null) {
    const tool = migrationTools.find(({ id }) => id === wanted);
    if (tool === undefined)
      return {
        code: 'unknown-tool',
        message: `There is no migration tool '${wanted}'. Known are: ${migrationToolIds.join(', ')}.`,
      };
    const found = tool.find(project) ?? { directory: tool.usual(project), files: [] };
    return {
      tool,
      found:
        directory === null || directory === found.directory
          ? found
          : { directory, files: migrationsIn(project.workspace, directory) },
    };
  }
  const all = migrationTools.flatMap((tool): ChosenTool[] => {
    const found = tool.find(project);
    return found === null ? [] : [{ tool, found }];
  });
  const used = all.filter(({ found }) => found.files.length > 0);
  const candidates = used.length > 0 ? used : all;
  const [only, second] = candidates;
  if (only !== undefined && second === undefined) return only;
  if (only === undefined)
    return {
      code: 'no-migration-tool',
      message: `No migration tool was found in '${project.root}'.${elsewhere(project)} Name one with '--tool': ${migrationTools.map(({ id }) => id).join(', ')}.`,
    };
  return {
    code: 'several-migration-tools',
    message: `Several tools have a part in the migrations here: ${candidates.map(({ tool, found }) => `${tool.id} (${found.directory})`).join(', ')}. Name one with '--tool'.`,
  };
}

/** The packages inside the service that have migrations: a library that the services share. */
function elsewhere({ workspace, root, outbox }: ToolProject): string {
  const inside = findManifests(workspace).filter(
    (manifest) => manifest.root !== root && isInFolder(manifest.root, root),
  );
  const others = inside.flatMap((manifest) => {
    const project = toolProject(workspace, { root: manifest.root, outbox });
    const used = migrationTools.filter((tool) => (tool.find(project)?.files.length ?? 0) > 0);
    return used.map(({ title }) => `those of ${title} are in '${manifest.root}' ('--cwd ${shellWord(manifest.root)}')`);
  });
  return others.length === 0 ? '' : ` Of the packages inside, ${others.join(', ')}.`;
}

/** The database, told MariaDB from MySQL by the images of Compose, or by the driver that has its name; or why it can't be told. */
export function chooseDatabase(
  project: ToolProject,
  given: { readonly wanted: Dialect | null; readonly detected: Dialect | null },
): Dialect | Reason {
  if (given.wanted !== null) return given.wanted;
  if (given.detected === null && isOnMongodb(project.workspace, { root: project.root, orm: 'prisma' }))
    return { code: 'unsupported-database', message: PRISMA_ON_MONGODB };
  const hint =
    "Name it with '--database postgresql', 'mysql', 'mariadb' or 'sqlite', or for good as 'database' of the service in outboxify.json.";
  if (given.detected === 'mysql') {
    const composed =
      composedDatabase(project.workspace, project.root) ?? (project.dependencies.has('mariadb') ? 'mariadb' : null);
    if (composed !== null) return composed;
    return {
      code: 'unknown-database',
      message: `The driver serves MySQL and MariaDB, and the inbox has another column type on each. ${hint}`,
    };
  }
  return (
    given.detected ?? {
      code: 'unknown-database',
      message: `The kind of database cannot be detected from the drivers of '${project.root}'. ${hint}`,
    }
  );
}
