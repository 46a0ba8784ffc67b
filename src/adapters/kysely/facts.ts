import { driverMakers, SQL_DRIVERS, type OrmFacts } from '../orm-facts.js';

export const kysely: OrmFacts = {
  id: 'kysely',
  platform: 'node',
  packages: ['kysely'],
  standsOn: SQL_DRIVERS,
  // Also where the service has Postgres.js.
  relayPostgresPackage: 'pg',
  modules: ['kysely'],
  roots: /^Kysely$/,
  reads: /^execute\w*$/,
  local: /^(?:compile|as)$/,
  unsupported: /^(?:stream|startTransaction|connection|destroy|setIsolationLevel|setAccessMode)$/,
  connection: /\b(?:new|extends) Kysely\b/,
  pool: /\bnew Kysely\b/g,
  httpDriver: /^kysely-neon:Neon(?:HTTP)?Dialect$/,
  ambient: /@nestjs-cls\/transactional/,
  makers: driverMakers,
  probe: [
    /^\.(?:insertInto|updateTable|deleteFrom|selectFrom)\b/,
    ".selectNoFrom((eb) => eb.lit(1).as('one')).execute()",
  ],
};
