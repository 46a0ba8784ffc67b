import type { Reason } from '../core/outcome.js';
import type { FollowedLog } from './followed-log.js';
import { isRunning, readPosition, type Connector, type LogPosition } from './kafka-connect.js';
import { queryOne, type OperatedTable } from './table.js';

/**
 * The time of a row is that of its statement, which is a little older than the transaction that it opens, and much older
 * where it waits for a lock on the table. InnoDB tells times of the server's zone, in whole seconds.
 */
const oldest = `(SELECT min(began) - INTERVAL 1 SECOND FROM (
  SELECT now(6) AS began
  UNION ALL SELECT convert_tz(trx_started, 'SYSTEM', @@time_zone) FROM information_schema.innodb_trx
  UNION ALL SELECT now(6) - INTERVAL time SECOND FROM information_schema.processlist WHERE command IN ('Query', 'Execute')
) AS others)`;

/** The log of MySQL and MariaDB. The server does not know how far the connector has read it; Kafka Connect does. `user`: whom the connector logs in as. */
export function binaryLog(
  table: OperatedTable,
  { user, ...connector }: Connector & { readonly user: string },
): FollowedLog {
  return {
    oldest,
    obstacles: () => connectorReasons(table, { user, ...connector }),
    async untilNow() {
      const { File: file, Position: pos } = await queryOne<{
        readonly File: string;
        readonly Position: number | string;
      }>(table, await endStatement(table));
      const end = { file, pos: Number(pos) };
      return async () => {
        const read = await readPosition(connector);
        if (read === null) return 'Kafka Connect has kept no offset of it yet';
        return isBefore(read, end)
          ? `it is at ${read.pos} of ${read.file}, and the log went to ${end.pos} of ${end.file}`
          : null;
      };
    },
  };
}

/** Whether the one place comes before the other. The names of files end in a number, which outgrows its six digits. */
export function isBefore(one: LogPosition, other: LogPosition): boolean {
  const [file, otherFile] = [fileNumber(one), fileNumber(other)];
  return file === otherFile ? one.pos < other.pos : file < otherFile;
}

function fileNumber({ file }: LogPosition): number {
  return Number(file.slice(file.lastIndexOf('.') + 1));
}

async function connectorReasons(
  table: OperatedTable,
  { user, ...connector }: Connector & { readonly user: string },
): Promise<readonly Reason[]> {
  const isUp = await isRunning(connector);
  if (isUp === null)
    return [{ code: 'connector-missing', message: `Kafka Connect has no connector '${connector.name}'.` }];
  if (!isUp)
    return [
      {
        code: 'connector-stopped',
        message: `The connector '${connector.name}' does not run: see its status in Kafka Connect.`,
      },
    ];
  // Positions are those of one server: a replica has its own. Who may not see the threads of others is refused innodb_trx, and told so.
  const { readers } = await queryOne<{ readonly readers: number | string }>(
    table,
    `SELECT count(*) AS readers, (SELECT count(*) FROM information_schema.innodb_trx) AS transactions
    FROM information_schema.processlist WHERE user = ? AND command LIKE 'Binlog Dump%'`,
    [user],
  );
  return Number(readers) > 0
    ? []
    : [
        {
          code: 'log-unread',
          message: `'${user}' does not read the log of this server: give the address of the one that the connector reads, and let it log in as that user.`,
        },
      ];
}

/** MySQL has another word for it since 8.2, and 8.4 knows only that. */
async function endStatement(table: OperatedTable): Promise<string> {
  const { version } = await queryOne<{ readonly version: string }>(table, 'SELECT version() AS version');
  return table.connection.dialect === 'mariadb' || /^(?:5|8\.[01])\./.test(version)
    ? 'SHOW MASTER STATUS'
    : 'SHOW BINARY LOG STATUS';
}
