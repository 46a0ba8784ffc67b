import { driverMakers, type OrmFacts } from '../orm-facts.js';

export const pg: OrmFacts = {
  id: 'pg',
  platform: 'node',
  packages: ['pg', 'pg-promise'],
  database: 'postgresql',
  // A service on pg-promise may not list it.
  relayPostgresPackage: 'pg',
  modules: ['pg'],
  roots: /^Pool$/,
  sessions: /^PoolClient$/,
  opensSession: /^connect$/,
  reads: /^query$/,
  local: /^escape\w+$/,
  unsupported: /^(?:end|transact)$/,
  connection: /\bnew (?:pg\.)?Pool\(/,
  pool: /\bnew (?:pg\.)?Pool\(/g,
  makers: { mention: /Pool|postgres|pg-?p/i, value: new RegExp(`${driverMakers.value.source}|^pg-promise:Database$`) },
  probe: [/^\.query\b/, ".query('SELECT 1')"],
};
