import path from 'node:path';
import type { Reason } from '../../../core/outcome.js';
import { composerDatabase, folderNamespace } from '../../../workspace/composer.js';
import { isInFolder, joinPath } from '../../../workspace/paths.js';
import type { Change } from '../../../workspace/sink.js';
import { nextName } from '../names.js';
import type { FoundTool, MigrationSource, MigrationTool, ModelPlan, NewMigration, ToolProject } from '../tool.js';
import { entityName } from '../entity-name.js';
import { doctrineColumns, toTableOptions, type DoctrineColumn } from './columns.js';
import { entityText } from './entity.js';
import { findMapping, type Mapping } from './mapping.js';
import { classStyleOf, classText } from './migration-class.js';
import { openingOf } from './php.js';
import { migrationSettings } from './settings.js';
import { doctrineStatements } from './statements.js';
import { dbalVersion, doctrineTypes, type DoctrineTypes } from './types.js';
import { xmlText } from './xml.js';

const enablers: readonly string[] = ['doctrine/doctrine-migrations-bundle', 'doctrine/migrations', 'symfony/orm-pack'];

/** Doctrine: a class for the migration and an entity, which its diffs compare the database with. */
export const doctrineTool: MigrationTool = {
  id: 'doctrine',
  title: 'Doctrine',
  databases: ['postgresql', 'mysql', 'mariadb', 'sqlite'],
  options: {
    'partial-index':
      'Doctrine compares the condition as a text, which PostgreSQL writes in another way, so that every diff would recreate the index',
    partitions: true,
    upgrade:
      "Doctrine writes such changes itself, by 'doctrine:migrations:diff', when the entity has what the table lacks",
  },
  runWith: "'bin/console doctrine:migrations:migrate'",
  usual: (project) => migrationSettings(project).rooms[0]?.directory ?? joinPath(project.root, 'migrations'),
  find(project) {
    if (!enablers.some((name) => project.dependencies.has(name))) return null;
    const address = composerDatabase(project.workspace, project.root);
    const database = address?.isExact === true ? address.database : null;
    const all = versionsIn(project, project.root);
    const rooms = migrationSettings(project).rooms.map(({ directory }) => ({
      directory,
      files: all.filter(({ file }) => isInFolder(file, directory)),
    }));
    const latestOf = ({ files }: FoundTool): number => Number(versionOf(files.at(-1)?.file ?? ''));
    const [latest] = rooms.toSorted((a, b) => latestOf(b) - latestOf(a));
    if (latest !== undefined) return { ...latest, database };
    const newest = all.at(-1);
    const directory =
      newest === undefined
        ? joinPath(project.root, 'migrations')
        : path.posix.dirname(newest.file).replace(/\/\d{4}(?:\/\d\d)?$/, '');
    return { directory, database, files: all.filter(({ file }) => isInFolder(file, directory)) };
  },
  write(migration, found, project) {
    const mapped = mappedColumns(migration, project);
    const settings = migrationSettings(project);
    const newest = found.files.at(-1);
    const versions = found.files.map(({ file, text }) => ({ file: `${versionOf(file)}_`, text }));
    const className = `Version${nextName(versions, migration, { prefix: '', version: 'date', width: 0, separator: '_', words: 'snake' }).replace(/_.*$/, '')}`;
    const { up, down } = doctrineStatements(migration.table, mapped.columns, mapped.types.hasComments);
    const { dialect } = migration.table.options;
    const input = {
      namespace:
        /^namespace\s+([\w\\]+)/m.exec(newest?.text ?? '')?.[1] ??
        settings.rooms.find(({ directory }) => directory === found.directory)?.namespace ??
        folderNamespace(project.workspace, project.root, found.directory) ??
        'DoctrineMigrations',
      className,
      dialect,
      description: `${migration.title.charAt(0).toUpperCase()}${migration.title.slice(1)}`,
      // These two commit at every CREATE TABLE, and PHP 8 then finds no transaction to end.
      isTransactional: !settings.isTransactional || (dialect !== 'mysql' && dialect !== 'mariadb'),
      up: { note: migration.notes.up, statements: up },
      down: { note: migration.notes.down, statements: down },
    };
    return [
      {
        file: joinPath(found.directory, settings.folderFor(migration.now), `${className}.php`),
        content: classText(input, classStyleOf(found.files, dbalVersion(project)[0])),
      },
    ];
  },
  model(migration, _, project) {
    const mapped = mappedColumns(migration, project);
    const mapping = findMapping(project);
    if (mapping === null)
      return refusal({
        code: 'unsupported-mapping',
        message:
          "The entities of this project are mapped by YAML or PHP, or by files that Doctrine's settings do not list, and the next 'doctrine:migrations:diff' would drop a table without an entity. Add a mapping of the type 'attribute' or 'xml' to 'doctrine.orm.mappings'.",
      });
    return { refusals: [], changes: entityFiles(migration, mapping, mapped), followUps: partitionNotes(migration) };
  },
};

function versionsIn({ workspace }: ToolProject, folder: string): readonly MigrationSource[] {
  return workspace
    .files()
    .filter(
      (file) => isInFolder(file, folder) && /\/Version\d+\w*\.php$/.test(`/${file}`) && !/(?:^|\/)vendor\//.test(file),
    )
    .map((file) => ({ file, text: workspace.read(file) ?? '' }))
    .filter(({ text }) => /\bfunction\s+(?:up|getDescription)\b/.test(text))
    .sort((a, b) => (path.posix.basename(a.file) < path.posix.basename(b.file) ? -1 : 1));
}

function versionOf(file: string): string {
  return /\d+/.exec(path.posix.basename(file))?.[0] ?? '0';
}

interface Mapped {
  readonly types: DoctrineTypes;
  readonly columns: readonly DoctrineColumn[];
}

function mappedColumns({ table }: NewMigration, project: ToolProject): Mapped {
  const types = doctrineTypes(project, table.options.dialect);
  return { types, columns: doctrineColumns(table, types) };
}

function partitionNotes({ table: { options } }: NewMigration): readonly Reason[] {
  if (options.partitions == null) return [];
  const diffs =
    options.dialect === 'postgresql'
      ? " Doctrine's diffs would drop the partitions unless a schema filter hides them, as the generated class PartitionedSchema does."
      : '';
  const message = `The key of a partitioned outbox includes the time, so two overlapping transactions that store messages with one 'eventId' may get only one of them delivered.${diffs}`;
  return [{ code: 'partitioned-outbox', message }];
}

function refusal(reason: Reason): ModelPlan {
  return { refusals: [reason], changes: [], followUps: [] };
}

function entityFiles(
  { table }: NewMigration,
  { kind, classes, directory, isUnderscored, files }: Mapping,
  { types, columns }: Mapped,
): readonly Change[] {
  const input = {
    table,
    columns,
    kind,
    namespace: classes.namespace,
    uuidClass: types.uuidClass,
    isUnderscored,
    tableOptions: toTableOptions(columns, types.collationKeys),
    hasDefaultExpressions: types.defaultExpressions.includes(kind),
  };
  const name = entityName(table);
  const beside = files.filter(({ file }) => file.endsWith('.php'));
  const isTyped =
    kind === 'attributes' ||
    beside.length === 0 ||
    beside.some(({ text }) => /^\s+(?:public|protected|private)\s+\??[\w\\]+\s+\$/m.test(text));
  const indent = /^([ \t]+)(?:public|protected|private|use)\b/m.exec(beside[0]?.text ?? '')?.[1] ?? '    ';
  const made = [
    {
      file: joinPath(classes.directory, `${name}.php`),
      content: entityText(input, { opening: openingOf(beside), indent, isTyped }),
    },
  ];
  if (directory !== null) {
    const [sample] = files.filter(({ file }) => file.endsWith('.xml'));
    const extension = /\.\w+\.xml$/.exec(sample?.file ?? '')?.[0] ?? '.orm.xml';
    // Symfony names the file by the class below the prefix; Doctrine alone by all of its namespace.
    const isWhole =
      sample !== undefined &&
      path.posix.basename(sample.file).startsWith(`${classes.namespace.replaceAll('\\', '.')}.`);
    made.push({
      file: joinPath(directory, `${isWhole ? `${classes.namespace.replaceAll('\\', '.')}.` : ''}${name}${extension}`),
      content: xmlText(input, sample?.text ?? null),
    });
  }
  return made.map(({ file, content }) => ({ file, before: null, after: content }));
}
