import { createStatements, type NewTable } from '../../../sql/create.js';
import type { Reason } from '../../../core/outcome.js';
import { joinPath } from '../../../workspace/paths.js';
import type { Change } from '../../../workspace/sink.js';
import { addToModel, toNewChanges } from '../add-column.js';
import { withBytes } from '../bytes.js';
import { foundIn, scriptStyle } from '../script.js';
import { pathOf, settingOf } from '../settings.js';
import type { FoundTool, MigrationSource, MigrationTool, ModelPlan, NewMigration, ToolProject } from '../tool.js';
import { entityName } from '../entity-name.js';
import type { OrmVersion } from './columns.js';
import { databaseOf, readConfig, versionOf } from './config.js';
import { entityFiles, entityPath, registration } from './entity-place.js';
import { entityText, type EntityForm } from './entity.js';
import { migrationFile } from './script.js';
import { withColumn, withTable } from './snapshot.js';

const isOne = ({ file, text }: MigrationSource): boolean =>
  /\.[cm]?[jt]s$/.test(file) && /\bextends\s+Migration\b/.test(text);

/** MikroORM: a class per migration, an entity that its diff compares the table with, and the snapshot where there is one. */
export const mikroOrmTool: MigrationTool = {
  id: 'mikro-orm',
  title: 'MikroORM',
  databases: ['postgresql', 'mysql', 'mariadb', 'sqlite'],
  runWith: "'mikro-orm migration:up'",
  usual: ({ root }) => joinPath(root, 'migrations'),
  find(project) {
    if (![...project.dependencies.keys()].some((name) => name.startsWith('@mikro-orm/'))) return null;
    return { ...foundIn(project, directoryIn(project), isOne, 'migrations'), database: databaseOf(project) };
  },
  write(migration, found, project) {
    const table = tableFor(migration.table, versionOf(project));
    return [
      migrationFile(
        { ...migration, table, up: createStatements(table.spec, table.options) },
        found,
        scriptStyle(found, project),
      ),
    ];
  },
  model(migration, found, project): ModelPlan {
    const refusals = refusalsFor(migration, found, project);
    if (refusals.length > 0) return { refusals, changes: [], followUps: [] };
    const version = versionOf(project);
    const table = tableFor(migration.table, version);
    const entities = entityFiles(project);
    const style = scriptStyle({ directory: found.directory, files: entities }, project);
    const className = entityName(table);
    const file = entityPath(entities, className, { folder: project.outbox, extension: style.extension });
    const registered = registration(project.workspace, readConfig(project), { className, file, root: project.root });
    const entity: Change = {
      file,
      before: null,
      after: entityText(table, entities.at(-1)?.form ?? usualForm(project, version), { style, version }),
    };
    const snapshots = snapshotsIn(found, project).map(({ file: name, text }): Change => ({
      file: name,
      before: text,
      after: withTable(text, table),
    }));
    return { refusals: [], changes: [entity, ...registered.changes, ...snapshots], followUps: registered.followUps };
  },
  addColumn(migration, found, project): ModelPlan {
    const { table, column } = migration;
    const model = addToModel(migration, entityFiles(project), (entity) =>
      entityText(table, entity.form, {
        style: scriptStyle({ directory: found.directory, files: [entity] }, project),
        version: versionOf(project),
      }),
    );
    const snapshots = snapshotsIn(found, project).map(({ file, text }): Change => ({
      file,
      before: text,
      after: withColumn(text, table, column),
    }));
    const written = toNewChanges([migrationFile(migration, found, scriptStyle(found, project))]);
    return { ...model, changes: [...written, ...model.changes, ...snapshots] };
  },
};

/** Before 7.1, an entity can't name a collation, and what `schema:create` makes of it would have none. */
function tableFor({ spec, options }: NewTable, version: OrmVersion): NewTable {
  return { spec: version.hasCollations ? spec : withBytes(spec), options };
}

/** The folder that the configuration names; a build's is no place for sources. */
function directoryIn(project: ToolProject): string | null {
  const config = readConfig(project);
  if (config === null) return null;
  const named = ['pathTs', 'path'].map((name) =>
    pathOf(settingOf(config.setting, 'migrations', name), config, project.root),
  );
  return named.find((each) => each !== null && !/(?:^|\/)(?:dist|build)(?:\/|$)/.test(each)) ?? null;
}

function refusalsFor(
  { table: { options } }: NewMigration,
  { files }: FoundTool,
  project: ToolProject,
): readonly Reason[] {
  const config = readConfig(project);
  const at = (...names: readonly string[]): ReturnType<typeof settingOf> =>
    config === null ? { kind: 'missing' } : settingOf(config.setting, ...names);
  const schema = at('schema');
  return [
    ...(files.length === 0 && at('migrations', 'path').kind === 'computed' && at('migrations', 'pathTs').kind !== 'text'
      ? [
          {
            code: 'mikro-orm-config-computed',
            message: `'${config?.file ?? ''}' puts the folder of the migrations together when it runs, and outboxify runs none of your code. Write it as a plain text, or name it under 'migrations' of the service in outboxify.json.`,
          },
        ]
      : []),
    ...(schema.kind === 'text' && options.schema === null && schema.text !== 'public'
      ? [
          {
            code: 'schema-configured',
            message: `'${config?.file ?? ''}' has all entities in the schema '${schema.text}': name it under 'tables' in outboxify.json, too.`,
          },
        ]
      : []),
    ...(versionOf(project).major < 6 && options.dialect === 'sqlite'
      ? [
          {
            code: 'unsupported-database',
            message:
              'MikroORM 5 takes the default of a time on SQLite for a change whenever it compares, and would recreate the table each time. MikroORM 6 can be told not to.',
          },
        ]
      : []),
  ];
}

/** What its own documentation begins with, where there is no entity to take after. */
function usualForm({ isTypeScript }: ToolProject, { major }: OrmVersion): EntityForm {
  if (major >= 7) return { kind: 'define', module: '@mikro-orm/core' };
  return { kind: isTypeScript ? 'decorators' : 'schema', module: '@mikro-orm/core' };
}

/** One for each database that migrations were made on. */
function snapshotsIn({ directory }: FoundTool, { workspace }: ToolProject): readonly MigrationSource[] {
  return workspace
    .files()
    .filter(
      (file) => file.startsWith(`${directory}/`) && /^\.snapshot-[^/]*\.json$/.test(file.slice(directory.length + 1)),
    )
    .map((file) => ({ file, text: workspace.read(file) ?? '' }));
}
