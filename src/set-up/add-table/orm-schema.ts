// Finds the PostgreSQL schema in which a service's ORM keeps its tables, so that migration, entity and runtime name the same table.
import { factsOf } from '../../adapters/orms.js';
import type { ServiceConfig, TablesConfig } from '../../core/config.js';
import { shellWord } from '../../core/invocation.js';
import type { Reason } from '../../core/outcome.js';
import { ts } from '../../core/typescript.js';
import { walk } from '../../editing/ast.js';
import { isSchemaName } from '../../workspace/config-schema.js';
import { readDataSourceTexts, readSharedDataSourceTexts } from '../../workspace/data-source.js';
import { readGenerated } from '../../workspace/generated.js';
import { isOfTests } from '../../workspace/paths.js';
import { resolveServices } from '../../workspace/services.js';
import { filesIn, type Workspace } from '../../workspace/workspace.js';
import { toolProject } from '../migrations/choose.js';
import { readAdapterSchemas } from '../migrations/prisma/adapter.js';
import { readSchemas as readPrismaSchemas } from '../migrations/prisma/schema.js';
import { settingOf } from '../migrations/settings.js';
import type { MigrationSource } from '../migrations/tool.js';
import type { Project } from '../project.js';

interface OrmSchema {
  readonly file: string;
  readonly name: string;
  /** The source computes the schema, and `name` is its default or else `public`. */
  readonly isComputed: boolean;
}

interface SchemaPlan {
  readonly tables: Partial<TablesConfig>;
  readonly followUps: readonly Reason[];
}

/** By ORM: the text of a file with its options, and the options that stand beside the schema. */
const CONNECTIONS: Readonly<Record<string, { readonly file?: RegExp; readonly beside: RegExp }>> = {
  typeorm: { beside: /^(?:type|entities|migrations|autoLoadEntities|synchronize|host|url)$/ },
  'mikro-orm': { file: /mikro-?orm/i, beside: /^(?:entities|entitiesTs|dbName|clientUrl|driver)$/ },
  sequelize: { file: /new Sequelize\b|SequelizeModule|\bdialect['"]?\s*:/, beside: /^(?:dialect|dialectOptions)$/ },
  knex: { file: /\bsearchPath\b/, beside: /^(?:client|connection)$/ },
};

/** Follows the ORM unless a table or generated code exists already. `hasTable` is only called if there is a schema. */
export function planOrmSchema(
  { workspace, config }: Project,
  service: ServiceConfig,
  hasTable: () => boolean,
): SchemaPlan {
  const services = [service, ...resolveServices(workspace, config).filter(({ name }) => name !== service.name)];
  const isNew = services.every((each) => readGenerated(workspace, each) === null);
  const found = isNew ? findOrmSchema(workspace, service) : null;
  if (found === null || hasTable()) return { tables: {}, followUps: [] };
  const { file, name, isComputed } = found;
  const withOrm = services.filter(({ orm }) => orm !== null);
  if (withOrm.some((each) => findOrmSchema(workspace, each)?.name !== name)) {
    const message = `'${file}' sets a schema that other services do not share, and 'tables' in outboxify.json holds for all, so the table does not go there. To follow it, run this with '--cwd ${shellWord(service.root)}', without '--service'.`;
    return { tables: {}, followUps: hasEntity(service.orm) ? [{ code: 'schema-needed', message }] : [] };
  }
  const message = `'${file}' computes its schema when it runs, so the table goes into '${name}'. If your tables are in another schema, name it with '--schema'.`;
  return { tables: { schema: name }, followUps: isComputed ? [{ code: 'schema-needed', message }] : [] };
}

function findOrmSchema(workspace: Workspace, service: ServiceConfig): OrmSchema | null {
  const { orm, root, database } = service;
  const { hasOnlySearchPath = false } = factsOf(orm);
  const connection = CONNECTIONS[orm ?? ''];
  if (database !== 'postgresql') return null;
  if (orm === 'drizzle') return findDrizzleSchema(readSources(workspace, root, /\bpg(?:Schema|Table)/));
  if (orm === 'prisma') return findListedSchema(workspace, service) ?? findPrismaSchema(workspace, root);
  if (connection === undefined) return null;
  const sources =
    connection.file === undefined
      ? [...readDataSourceTexts(workspace, root), ...readSharedDataSourceTexts(workspace, root)]
      : readSources(workspace, root, connection.file);
  const all = sources
    .filter(({ file, text }) => !isOfTests(file) && /\b(?:schema|searchPath)\b/.test(text))
    .flatMap((source) => {
      const hasPath = hasOnlySearchPath || /\bprependSearchPath\b/.test(source.text);
      const path = hasPath ? readSchemas(source, 'searchPath', connection.beside) : [];
      return hasOnlySearchPath || path.length > 0 ? path : readSchemas(source, 'schema', connection.beside);
    });
  const [first] = all;
  if (first === undefined || all.some(({ name }) => name !== first.name)) return null;
  if (first.isComputed) return hasEntity(orm) ? first : null;
  return first.name === 'public' ? null : first;
}

/** Without an entity, a plain name means the same table to the migration and to the runtime. */
function hasEntity(orm: ServiceConfig['orm']): boolean {
  return factsOf(orm).declaresTables === true;
}

function readSources(workspace: Workspace, root: string, pattern: RegExp): readonly MigrationSource[] {
  return filesIn(workspace, root)
    .filter((file) => /\.[cm]?[jt]s$|config\.json$/.test(file) && !isOfTests(file))
    .map((file) => ({ file, text: workspace.read(file) ?? '' }))
    .filter(({ file, text }) => pattern.test(text) || pattern.test(file));
}

function readSchemas({ file, text }: MigrationSource, key: string, beside: RegExp): readonly OrmSchema[] {
  const source = ts.createSourceFile('a.ts', file.endsWith('.json') ? `(${text})` : text, ts.ScriptTarget.Latest, true);
  const nameOf = ({ name }: ts.ObjectLiteralElementLike): string => name?.getText().replace(/['"]/g, '') ?? '';
  const found: OrmSchema[] = [];
  walk(source, (node) => {
    if (!ts.isObjectLiteralExpression(node) || !node.properties.some((each) => beside.test(nameOf(each)))) return;
    const options = { kind: 'object', node, source } as const;
    const own = node.properties.find((each) => nameOf(each) === key);
    // Sequelize also takes it among the defaults of its models.
    const given = own === undefined ? settingOf(options, 'define', key) : settingOf(options, key);
    const value = given.kind === 'list' ? given.items[0] : given;
    const name = value?.kind === 'text' ? /^\w+(?=,|$)/.exec(value.text)?.[0] : undefined;
    if (name !== undefined) found.push({ file, name, isComputed: false });
    else if (own !== undefined && value?.kind === 'computed') {
      const fallback = /(?:\?\?|\|\||,)\s*['"](\w+)['"]\)?$/.exec(own.getText())?.[1];
      found.push({ file, name: fallback ?? 'public', isComputed: true });
    }
  });
  return found;
}

/** If Prisma's datasource lists schemas, each model has to name one of them, and any will do for the outbox. */
function findListedSchema(workspace: Workspace, service: ServiceConfig): OrmSchema | null {
  const [schema, other] = readPrismaSchemas(toolProject(workspace, service));
  const listed = schema?.schemas?.filter(isSchemaName) ?? [];
  const name = listed.includes('public') ? 'public' : listed[0];
  if (schema === undefined || other !== undefined || name === undefined) return null;
  return { file: schema.main.file, name, isComputed: false };
}

/** Without a driver adapter, Prisma's connection resolves plain names. */
function findPrismaSchema(workspace: Workspace, root: string): OrmSchema | null {
  const all = readAdapterSchemas(workspace, root);
  const first = all.find(({ name }) => name !== 'public');
  if (first === undefined) return null;
  const { file, name } = first;
  const isKnown = name !== null && isSchemaName(name) && all.every((each) => each.name === name);
  return { file, name: isKnown ? name : 'public', isComputed: !isKnown };
}

/** Drizzle has no default schema. One counts if all tables are in it. */
function findDrizzleSchema(sources: readonly MigrationSource[]): OrmSchema | null {
  if (sources.some(({ text }) => /\bpgTable(?:Creator)?\(/.test(text))) return null;
  const all = sources.flatMap(({ file, text }) =>
    [...text.matchAll(/\bpgSchema\(\s*['"`](\w+)['"`]/g)].map(([, name = '']) => ({ file, name, isComputed: false })),
  );
  return new Set(all.map(({ name }) => name)).size === 1 ? (all[0] ?? null) : null;
}
