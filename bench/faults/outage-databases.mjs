// What the outage asks of each database. Times are milliseconds since 1970.
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { withConnection } from '../../dist/src/check/schema/connection.js';

const recovered = 'recovered';

/** Creates a database for the service in `folder`. `reopen` makes the rows that recovery has sent pending again. */
export function createDatabase(servers, dialect, name, folder) {
  return dialect === 'mongodb' ? createOnMongodb(servers, name, folder) : createOnSql(servers, dialect, name);
}

async function createOnSql(servers, dialect, name) {
  const { url, drop } = await servers.createDatabase(dialect, name);
  const select = (statement) => withConnection(url, (connection) => connection.query(statement));
  const execute = (statement) => withConnection(url, (connection) => connection.execute(statement), { isWriting: true });
  const sentAt = dialect === 'postgresql' ? "date_part('epoch', sent_at) * 1000" : "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', sent_at) / 1000";
  const listSent = async (condition) => (await select(`SELECT ${sentAt} AS at FROM outbox WHERE ${condition} ORDER BY sent_at`)).map(({ at }) => Number(at));
  await execute('CREATE TABLE prices (sku varchar(20), version int)');
  return {
    url,
    drop,
    listPrices: () => select('SELECT sku, version FROM prices'),
    countUnsent: async () => Number((await select("SELECT COUNT(*) AS n FROM outbox WHERE status IN ('pending', 'failed')"))[0].n),
    countRecovered: async () => Number((await select(`SELECT COUNT(*) AS n FROM outbox WHERE last_error = '${recovered}'`))[0].n),
    listRecovered: () => listSent(`last_error = '${recovered}'`),
    listSent: () => listSent("status = 'sent'"),
    async reopen() {
      await execute(`DELETE FROM outbox WHERE last_error IS NULL OR last_error <> '${recovered}'`);
      await execute("UPDATE outbox SET status = 'pending', attempts = 0, last_error = NULL, sent_at = NULL, available_at = occurred_at");
    },
  };
}

async function createOnMongodb(servers, name, folder) {
  const { MongoClient } = createRequire(path.join(folder, 'package.json'))('mongodb');
  const url = (await servers.mongodb()).url.replace('/?', `/${name}?`);
  const client = await new MongoClient(url).connect();
  const [outbox, prices] = [client.db().collection('outbox'), await client.db().createCollection('prices')];
  const script = path.join(folder, 'src/outbox/create-outbox.js');
  if (existsSync(script)) await createRequire(script)(script).createOutbox(client.db());
  const listSent = async (filter) => (await outbox.find(filter).project({ sent_at: 1 }).sort({ sent_at: 1 }).toArray()).map((row) => row.sent_at.getTime());
  return {
    url,
    drop: () => client.db().dropDatabase().finally(() => client.close()),
    listPrices: () => prices.find().toArray(),
    countUnsent: () => outbox.countDocuments({ status: { $in: ['pending', 'failed'] } }),
    countRecovered: () => outbox.countDocuments({ last_error: recovered }),
    listRecovered: () => listSent({ last_error: recovered }),
    listSent: () => listSent({ status: 'sent' }),
    async reopen() {
      await outbox.deleteMany({ last_error: { $ne: recovered } });
      await outbox.updateMany({}, [{ $set: { status: 'pending', attempts: 0, last_error: null, sent_at: null, available_at: '$occurred_at' } }]);
    },
  };
}
