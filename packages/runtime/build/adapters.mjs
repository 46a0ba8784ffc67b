// Says which variant of each module an adapter loads. `database.knex` is the variant `knex` of the module `database`.
// The variant `default` is for TypeORM on PostgreSQL.

/** @typedef {{ kind: string, name: string, path: string, modules: Record<string, string> }} Adapter */

/** The variants that a data layer takes if a module has none of its name. */
const dataLayers = {
  typeorm: ['default'],
  drizzle: ['pool'],
  'drizzle-postgres-js': ['drizzle', 'postgres-js'],
  knex: [],
  kysely: ['pool'],
  'kysely-mysql': ['kysely', 'pool'],
  'kysely-postgres-js': ['kysely', 'postgres-js'],
  'mikro-orm': [],
  mariadb: ['mysql2', 'pool'],
  mongodb: [],
  mongoose: [],
  mysql: ['mysql2', 'pool'],
  mysql2: ['pool'],
  pg: ['pool'],
  prisma: [],
  sequelize: [],
};

/** The driver on which the relay runs if it cannot open the data layer without the application. */
const dialects = { postgresql: 'pg', mysql: 'mysql2', mongodb: null, sqlite: null };

/** @type {(variants: string[]) => string} Returns the kind of adapter that chooses among a module's variants. */
export function kindOf(variants) {
  if (variants.includes('knex')) return 'dataLayer';
  if (variants.includes('prom-client')) return 'metrics';
  return variants.includes('opentelemetry') ? 'tracing' : 'dialect';
}

/** @type {(variantsByModule: Map<string, string[]>) => Adapter[]} */
export function listAdapters(variantsByModule) {
  /** @type {(kind: string, folder: string, names: string[]) => Adapter} */
  const describe = (kind, folder, names) => {
    const modules = {};
    for (const [module, variants] of variantsByModule) {
      const variant = names.find((name) => variants.includes(name));
      if (kindOf(variants) === kind && variant !== undefined) modules[module] = `${module}.${variant}`;
    }
    return { kind, name: names[0], path: `${folder}/${names[0]}`, modules };
  };
  return [
    ...Object.entries(dataLayers).map(([name, others]) => {
      const adapter = describe('dataLayer', 'data-layers', [name, ...others]);
      if ('relay/open-database' in adapter.modules) adapter.modules['relay/database'] = adapter.modules.database;
      return adapter;
    }),
    ...Object.entries(dialects).map(([name, driver]) => {
      const adapter = describe('dialect', 'dialects', [name, 'default']);
      if (driver === null) return adapter;
      adapter.modules['relay/database'] = `database.${driver}`;
      adapter.modules['relay/open-database'] = `relay/open-database.${driver}`;
      return adapter;
    }),
    describe('metrics', 'metrics', ['prom-client']),
    describe('metrics', 'metrics', ['opentelemetry']),
    describe('tracing', 'tracing', ['opentelemetry']),
  ];
}
