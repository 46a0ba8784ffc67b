import type { Reason } from '../core/outcome.js';
import type { FollowedLog } from './followed-log.js';
import { queryOne, type OperatedTable } from './table.js';

const others = 'FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()';

/** The log of PostgreSQL, whose replication slot tells how far the connector has read. `slot`: name of the slot and of the publication. */
export function replicationSlot(table: OperatedTable, slot: string): FollowedLog {
  return {
    oldest: `least(clock_timestamp(), (SELECT min(xact_start) ${others}))`,
    obstacles: async (to) => [
      ...(await connectorReasons(table, slot)),
      ...(to === 'cdc' ? [] : await pollingReasons(table, slot)),
    ],
    async untilNow() {
      const { position } = await queryOne<{ readonly position: string }>(
        table,
        'SELECT pg_current_wal_insert_lsn()::text AS position',
      );
      return async () => {
        const { behind } = await queryOne<{ readonly behind: string | null }>(
          table,
          'SELECT max(pg_wal_lsn_diff(?::pg_lsn, confirmed_flush_lsn))::text AS behind FROM pg_replication_slots WHERE slot_name = ?',
          [position, slot],
        );
        if (behind === null) return 'the slot is gone';
        return Number(behind) <= 0 ? null : `${behind} bytes of log are left`;
      };
    },
  };
}

async function connectorReasons({ connection, name }: OperatedTable, slot: string): Promise<readonly Reason[]> {
  const [publication] = await connection.query(
    'SELECT 1 FROM pg_publication LEFT JOIN pg_publication_rel ON prpubid = pg_publication.oid WHERE pubname = ? AND pubinsert AND (puballtables OR prrelid = ?::regclass)',
    [slot, name],
  );
  if (publication === undefined)
    return [
      {
        code: 'publication-missing',
        message: `There is no publication '${slot}' of inserts into ${name}: run outbox-connector.sql.`,
      },
    ];
  const [found] = await connection.query<{ readonly active: boolean; readonly isLost: boolean }>(
    'SELECT active, coalesce(wal_status = \'lost\', false) AS "isLost" FROM pg_replication_slots WHERE slot_name = ?',
    [slot],
  );
  if (found === undefined)
    return [
      {
        code: 'slot-missing',
        message: `There is no replication slot '${slot}': the connector has not begun, or a failover has lost the slot. In that case, publish by the relay what was stored since the connector stopped.`,
      },
    ];
  if (found.isLost)
    return [
      {
        code: 'slot-lost',
        message: `The replication slot '${slot}' is lost, with events that the connector has not read: drop it, and publish by the relay what is pending.`,
      },
    ];
  return found.active
    ? []
    : [
        {
          code: 'connector-stopped',
          message: `Nobody reads the replication slot '${slot}': see the connector's status in Kafka Connect.`,
        },
      ];
}

async function pollingReasons({ connection, name }: OperatedTable, slot: string): Promise<readonly Reason[]> {
  const [hidden] = await connection.query(`SELECT 1 ${others} AND query = '<insufficient privilege>' LIMIT 1`);
  if (hidden !== undefined)
    return [
      {
        code: 'transactions-hidden',
        message: 'This user does not see when the transactions of others began: GRANT pg_read_all_stats to it.',
      },
    ];
  const [trigger] = await connection.query('SELECT 1 FROM pg_trigger WHERE tgrelid = ?::regclass AND tgname = ?', [
    name,
    `${slot}_delete`,
  ]);
  return trigger === undefined
    ? []
    : [
        {
          code: 'rows-deleted',
          message: `The trigger '${slot}_delete' deletes each row before a relay can see it: drop it first.`,
        },
      ];
}
