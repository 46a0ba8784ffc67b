import type { OrmSyntax } from './orms.js';

/** The settings of PostgreSQL that can hold a tenant, with the values of two tenants. Every server has these roles. */
export const tenancies = {
  'app.tenant': ['north', 'south'],
  role: ['pg_read_all_stats', 'pg_read_all_settings'],
  search_path: ['north, public', 'south, public'],
} as const;

export type Tenancy = keyof typeof tenancies;

/** How each ORM calls `enter` when a connection is taken, and `leave` when it is given back. */
const hooks = {
  knex: `const acquire = db.client.acquireConnection.bind(db.client);
const release = db.client.releaseConnection.bind(db.client);
db.client.acquireConnection = async () => enter(await acquire());
db.client.releaseConnection = async (connection) => release(await leave(connection));`,
  sequelize: `db.addHook('afterPoolAcquire', enter);
const release = db.connectionManager.releaseConnection.bind(db.connectionManager);
db.connectionManager.releaseConnection = async (connection) => release(await leave(connection));`,
};

export const tenantOrms = Object.keys(hooks);

/** Returns the ORM for a service whose requests take turns between two tenants. */
export function withTenants(syntax: OrmSyntax, tenancy: Tenancy): OrmSyntax {
  const module: OrmSyntax['module'] = (engine) => `import { AsyncLocalStorage } from 'node:async_hooks';
${syntax.module(engine)}
const current = new AsyncLocalStorage();
let requests = 0;
export const tenants = ${JSON.stringify(tenancies[tenancy])};
export const ownTenant = () => current.getStore();
export const asTenant = (tenant, work) => current.run(tenant, work);
export const inRequest = (work) => current.run(tenants[requests++ % 2], work);
async function enter(connection) {
  if (ownTenant()) await connection.query("SELECT set_config('${tenancy}', $1, false)", [ownTenant()]);
  return connection;
}
async function leave(connection) {
  if (ownTenant()) await connection.query('RESET ${tenancy}').catch(console.error);
  return connection;
}
${hooks[syntax.orm]}
export async function countLeaks() {
  const read = () => db.${syntax.orm === 'knex' ? 'raw' : 'query'}("SELECT current_setting('${tenancy}', true) AS tenant, pg_sleep(0.05)");
  const found = await Promise.all(Array.from({ length: 10 }, read));
  return found.filter((each) => tenants.includes((each.rows ?? each[0])[0].tenant)).length;
}
`;
  return { ...syntax, tenancy, module };
}
