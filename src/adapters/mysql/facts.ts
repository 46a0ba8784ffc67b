import { driverMakers, type OrmFacts } from '../orm-facts.js';

export const mysql2: OrmFacts = {
  id: 'mysql2',
  platform: 'node',
  packages: ['mysql2', 'mysql', 'mariadb'],
  database: 'mysql',
  modules: ['mysql2', 'mysql', 'mariadb'],
  roots: /^Pool$/,
  sessions: /^(?:Connection|PreparedStatementInfo)$/,
  opensSession: /^getConnection$/,
  reads: /^(?:query|execute)$/,
  local: /^(?:escape\w*|format|prepare|unprepare|close)$/,
  unsupported: /^(?:end|promise|stream|queryStream|importFile|destroy)$/,
  joinable: /^promise$/,
  connection: /\bcreatePool\(/,
  pool: /\bcreatePool\(/g,
  makers: driverMakers,
  probe: [/^\.(?:query|execute)\b/, ".query('SELECT 1')"],
};
