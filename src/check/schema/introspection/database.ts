import type { DatabaseConnection } from '../connection.js';
import type { LiveDatabase, PlannerSetting, Snapshot } from '../../../sql/live.js';

/** What a transaction may be open for before it is told. */
export interface Patience {
  readonly seconds: number;
  /** Transactions of others since it began. */
  readonly transactions: number;
}

/** A backup or a report takes minutes; a queue makes a dead row for every message meanwhile. */
const patience: Patience = { seconds: 15 * 60, transactions: 1_000_000 };

/** Reads what concerns both tables. It sees the transactions of others as far as the user may. */
export async function readDatabase(
  connection: DatabaseConnection,
  { seconds, transactions }: Patience = patience,
): Promise<LiveDatabase> {
  const { dialect } = connection;
  if (dialect === 'sqlite') return { dialect, plannerSettings: [], snapshots: [], isStrict: true };
  if (dialect === 'postgresql') {
    return {
      dialect,
      isStrict: true,
      plannerSettings: await connection.query<PlannerSetting>(settingSql),
      snapshots: await connection.query<Snapshot>(snapshotSql, [
        transactions,
        seconds,
        transactions,
        seconds,
        transactions,
      ]),
    };
  }
  const [mode] = await connection.query<{ readonly mode: string }>('SELECT @@sql_mode AS mode');
  const open = await connection
    .query<{ readonly id: number; readonly seconds: number }>(transactionSql, [seconds])
    .catch(() => []);
  return {
    dialect,
    plannerSettings: [],
    isStrict: /STRICT_(?:TRANS|ALL)_TABLES/.test(mode?.mode ?? ''),
    snapshots: open.map(({ id, seconds: age }) => ({ kind: 'session', id: String(id), seconds: Number(age) })),
  };
}

const settingSql = `
  SELECT DISTINCT split_part(setting, '=', 1) AS name, false AS "isOfServer", r.rolname AS role, d.datname AS database
  FROM pg_db_role_setting s CROSS JOIN unnest(s.setconfig) AS setting LEFT JOIN pg_roles r ON r.oid = s.setrole LEFT JOIN pg_database d ON d.oid = s.setdatabase
  WHERE (s.setdatabase = 0 OR d.datname = current_database()) AND setting ~* '^enable_\\w+=(off|false|no|f|n|0)$'
  UNION ALL
  SELECT name, true, NULL, NULL FROM pg_settings WHERE name LIKE 'enable@_%' ESCAPE '@' AND setting = 'off' AND boot_val = 'on' AND source IN ('configuration file', 'command line', 'environment variable')
  ORDER BY 1, 2, 3, 4`;

/** Vacuum keeps what the oldest of them could still see. Sessions of other databases do not count, and vacuum itself does not either. */
const snapshotSql = `
  SELECT 'session' AS kind, pid::text AS id, extract(epoch FROM clock_timestamp() - xact_start)::int AS seconds FROM pg_stat_activity
  WHERE datname = current_database() AND pid <> pg_backend_pid() AND backend_type IN ('client backend', 'background worker')
    AND (age(coalesce(backend_xmin, backend_xid)) > ? OR (coalesce(backend_xmin, backend_xid) IS NOT NULL AND xact_start < clock_timestamp() - ?::int * interval '1 second'))
  UNION ALL SELECT 'prepared transaction', gid, extract(epoch FROM clock_timestamp() - prepared)::int FROM pg_prepared_xacts
  WHERE database = current_database() AND (age(transaction) > ? OR prepared < clock_timestamp() - ?::int * interval '1 second')
  UNION ALL SELECT 'replication slot', slot_name, NULL FROM pg_replication_slots WHERE age(xmin) > ?
  ORDER BY 3 DESC NULLS LAST`;

/** Only for those who have the right PROCESS. */
const transactionSql = `
  SELECT trx_mysql_thread_id AS id, TIMESTAMPDIFF(SECOND, trx_started, NOW()) AS seconds
  FROM information_schema.innodb_trx WHERE trx_mysql_thread_id <> CONNECTION_ID() AND trx_started < NOW() - INTERVAL ? SECOND ORDER BY trx_started`;
