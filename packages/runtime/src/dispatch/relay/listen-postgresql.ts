// An optional part of the relay: it uses PostgreSQL's LISTEN to wake the relay when a row is stored.

import { reasonOf } from '../../brokers/shared/publisher.js';
import { jsonLog } from '../../telemetry/relay-log.js';

/** As much of the driver `pg` as is needed here. */
interface Client {
  connect(): Promise<unknown>;
  query(statement: string): Promise<unknown>;
  on(event: 'notification' | 'error' | 'end', listener: (argument?: unknown) => void): unknown;
  end(): Promise<unknown>;
}

const channel = 'outbox';
const retryMs = 5_000;

/**
 * On PostgreSQL: calls `wake` when a service with `OUTBOX_NOTIFY=on` stores a row. The relay still polls, so a lost
 * connection only delays messages. Returns a function that stops listening.
 */
export function listen(url: string, wake: () => void): () => Promise<void> {
  let client: Client | null = null;
  let retry: NodeJS.Timeout | undefined;
  let isEnded = false;
  const again = (reason: unknown): void => {
    if (isEnded) return;
    jsonLog('warn', 'not-listening', { reason: reasonOf(reason) });
    if (retry !== undefined) clearTimeout(retry);
    retry = setTimeout(open, retryMs);
  };
  const open = (): void => {
    connect(url, wake, again).then((connected) => {
      client = connected;
    }, again);
  };
  open();
  return async () => {
    isEnded = true;
    if (retry !== undefined) clearTimeout(retry);
    await client?.end().catch((): undefined => undefined);
  };
}

async function connect(url: string, wake: () => void, lost: (reason: unknown) => void): Promise<Client> {
  const driver: string = 'pg'; // a variable, because the service may not have pg's types
  const loaded = (await import(driver)) as {
    readonly default?: { readonly Client: PgClient };
    readonly Client?: PgClient;
  };
  const PgClient = loaded.default?.Client ?? loaded.Client;
  if (PgClient === undefined) throw new Error("the driver 'pg' has no Client");
  const client = new PgClient({ connectionString: url, keepAlive: true });
  client.on('notification', wake);
  client.on('error', (): undefined => undefined); // 'end' follows
  await client.connect();
  client.on('end', () => lost('the connection was closed'));
  await client.query(`LISTEN ${channel}`);
  wake();
  return client;
}

type PgClient = new (options: { readonly connectionString: string; readonly keepAlive: boolean }) => Client;
