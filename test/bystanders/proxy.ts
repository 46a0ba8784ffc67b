// Stops the statement that commits one write: its INSERT in the original service, and its COMMIT in the rewritten one.
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

/** What becomes of that statement. A `restart` cuts all connections, and for a moment each new one. */
export type Ending = 'commit' | 'error' | 'cut' | 'lost-answer' | 'restart';

type End = (ending: Ending, waitForReturn: () => Promise<void>) => Promise<void>;

const BEGIN = /BEGIN\b|START ?TRANSACTION/i;
const COMMIT = /COMMIT\b|commitTransaction/;
const ROLLBACK = /ROLLBACK(?! TO)|abortTransaction/;
const DOWNTIME_MS = 50;

export class CommitProxy {
  /** How many of the stopped statements were a COMMIT, which shows a held write. */
  holds = 0;
  private readonly listener = createServer({ noDelay: true }, (client) => this.relay(client));
  private readonly clients = new Set<Socket>();
  private trap: { readonly id: string; readonly spring: (end: End) => void } | null = null;
  /** On MongoDB a session has the transaction, and may use any connection. */
  private readonly open = new Set<Socket | string>();
  private marked: Socket | string | null = null;
  private isDown = false;

  constructor(private readonly target: URL) {}

  /** Returns the database's URL through the proxy. */
  async listen(): Promise<string> {
    await once(this.listener.listen(0, '127.0.0.1'), 'listening');
    const url = new URL(this.target);
    url.host = `127.0.0.1:${(this.listener.address() as AddressInfo).port}`;
    if (url.protocol === 'mongodb:') {
      url.searchParams.set('directConnection', 'true');
      url.searchParams.set('minHeartbeatFrequencyMS', '20');
    }
    return url.href;
  }

  /** Resolves once the commit of an id's first write is stopped. */
  stopCommitOf(id: string): Promise<End> {
    return new Promise((spring) => (this.trap = { id, spring }));
  }

  close(): void {
    this.listener.close();
    for (const client of this.clients) client.destroy();
  }

  private isTrapped(client: Socket, text: string): boolean {
    const session = /lsid\0[^]{29}/.exec(text)?.[0] ?? client;
    if (BEGIN.test(text)) this.open.add(session);
    if (this.trap !== null && text.includes(this.trap.id)) this.marked ??= session;
    if (COMMIT.test(text) || ROLLBACK.test(text)) this.open.delete(session);
    return session === this.marked && !this.open.has(session);
  }

  private relay(client: Socket): void {
    if (this.isDown) return void client.destroy();
    const server = connect({ host: this.target.hostname, port: Number(this.target.port), noDelay: true });
    let losesAnswer = false;
    this.clients.add(client);
    for (const socket of [client, server]) socket.on('error', () => socket.destroy());
    client.on('close', () => this.clients.delete(client) && server.end());
    server.on('close', () => client.end());
    server.on('data', (answer) => (losesAnswer ? client.destroy() : client.write(answer)));
    client.on('data', (request: Buffer) => {
      const text = request.toString('latin1');
      if (!this.isTrapped(client, text)) return void server.write(request);
      client.pause();
      if (COMMIT.test(text)) this.holds += 1;
      this.trap?.spring(async (ending, waitForReturn) => {
        if (ending === 'restart') return this.restart(client, waitForReturn);
        if (ending === 'cut') return void client.destroy();
        losesAnswer = ending === 'lost-answer';
        server.write(ending === 'error' ? misspell(text) : text, 'latin1');
        client.resume();
      });
      [this.trap, this.marked] = [null, null];
    });
  }

  /**
   * If all connections break at once, chance decides whether MongoDB's driver saves a write by its retry, in the
   * original too. So there the stopped statement loses its connection last.
   */
  private async restart(stopped: Socket, waitForReturn: () => Promise<void>): Promise<void> {
    this.isDown = true;
    for (const client of this.clients) if (client !== stopped || this.target.protocol !== 'mongodb:') client.destroy();
    await sleep(DOWNTIME_MS);
    this.isDown = false;
    await waitForReturn();
    stopped.destroy();
  }
}

/** The server then answers with an error of its own, on a connection that stays usable. */
function misspell(request: string): string {
  return request.replace(COMMIT.test(request) ? COMMIT : /insert/i, (word) => `X${word.slice(1)}`);
}
