import { hasConnector } from '../../plan/connector.js';
import { forUsualColumns, withConnection } from '../../check/schema/connection.js';
import { watchConnector } from '../../ops/change-over.js';
import { requireTable } from '../../ops/table.js';
import { connectorNames } from '../../outbox-code/node/connector.js';
import { findCodeFile } from '../../outbox-code/common/language.js';
import { hasSymfonyRelay } from '../../outbox-code/symfony/recovery.js';
import type { CommandContext } from '../context.js';
import { databaseTarget } from '../database.js';
import type { StatusOptions } from '../options.js';
import { logOf, patience } from '../relay/cdc-switch.js';
import type { NewRecord } from './record.js';

/** Returns the record of whether the service's Debezium connector delivers; none if it has no connector. */
export async function checkConnector(context: CommandContext, options: StatusOptions): Promise<readonly NewRecord[]> {
  const { workspace, out } = context;
  const { url, tables, service } = databaseTarget({ ...context, out: { ...out, note: () => undefined } }, options);
  if (service === null || !hasConnector(workspace, service)) return [];
  const needsAddress = /^(?:mysql|mariadb):/.test(url) && options.connect === undefined;
  if (
    needsAddress &&
    (findCodeFile(workspace, service, 'relay/publishers') !== null || hasSymfonyRelay(workspace, service))
  ) {
    out.note("The connector was not checked: give the address of Kafka Connect with '--connect <url>'.");
    return [];
  }
  const names = connectorNames(service);
  const [reason] = await withConnection(url, async (connection) => {
    const log = logOf(
      await requireTable(forUsualColumns(connection, tables), tables, 'outbox'),
      names,
      options.connect,
    );
    out.note('Waiting for the connector to catch up, for up to two minutes.');
    return watchConnector(log, patience);
  });
  const details: NewRecord['details'] = reason === undefined ? {} : { problem: reason.message };
  return [{ kind: 'connector', service: service.name, subject: names.connector, details }];
}
