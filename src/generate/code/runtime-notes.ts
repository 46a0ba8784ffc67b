import type { OrmId, ServiceConfig } from '../../core/config.js';
import type { NewFile } from '../../core/outcome.js';
import { joinPath } from '../../workspace/paths.js';
import { readTemplate } from './files.js';
import { dataLayerOf } from '../../workspace/typeorm-mongodb.js';

const knex = 'Knex: `client.acquireConnection`, `client.pool._executeEventHandlers` and `__knex__disposed`.';
const mongodb = "mongodb: the prototypes of `Collection` and `MongoClient`, and a collection's client.";
const postgresJs = "Postgres.js, if you use it: a query's `handler` and `onexecute`.";
const mysql2 = "mysql2: a cluster's `_getConnection` and a query's `onResult`.";

const privateMembers: Readonly<Partial<Record<OrmId, string>>> = {
  typeorm:
    "TypeORM: the driver's `obtainMasterConnection`, `obtainSlaveConnection`, `master`, `pool` and `poolCluster`.",
  knex,
  'mikro-orm': knex,
  sequelize: "Sequelize: `connectionManager` and a transaction's `connection`.",
  prisma:
    'Prisma: `_requestHandler`, `_engine.transaction`, `_activeProvider`, `_originalClient`, `_extensions` and `requestTransaction`.',
  mongoose: mongodb,
  mongodb,
};

/** Returns the run time's README, and the attributes that collapse its files in a review. */
export function renderRuntimeNotes({ runtime, orm, database }: ServiceConfig): NewFile[] {
  if (runtime === undefined || orm === null) return [];
  const isMysql = database === 'mysql' || database === 'mariadb';
  const members = [
    privateMembers[dataLayerOf({ orm, database }) ?? orm] ?? (isMysql ? [] : ['pg: none.', postgresJs]),
    isMysql && orm !== 'prisma' ? mysql2 : [],
  ].flat();
  const readme = readTemplate('runtime/README.md').replace('- {{members}}', () => `- ${members.join('\n- ')}`);
  return [
    { file: joinPath(runtime, 'README.md'), content: readme },
    { file: joinPath(runtime, '.gitattributes'), content: readTemplate('runtime/gitattributes') },
  ];
}
