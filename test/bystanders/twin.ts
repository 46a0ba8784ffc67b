import { fork, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { EventEmitter, once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import amqp from 'amqplib';
import { Redis } from 'ioredis';
import { WebSocket } from 'ws';
import { createDatabase, type TestDatabase } from '../drivers/server.js';
import type { Engine } from './projects.js';
import { CommitProxy } from './proxy.js';

export interface Stack {
  readonly engine: Engine;
  readonly node: string;
  readonly databaseUrl: string;
  readonly redisUrl: string;
  readonly amqpUrl: string;
}

export const ignore = (): void => undefined;

/** One running service with its own database and queues, and the clients that stay connected to it. None reconnects. */
export class Twin {
  log = '';
  port = 0;
  proxy!: CommitProxy;
  socket!: WebSocket;
  private child!: ChildProcess;
  private database!: TestDatabase;
  private redis!: Redis;
  private channel!: amqp.Channel;
  private session!: http2.ClientHttp2Session;
  private readonly prefix = `twin-${randomBytes(5).toString('hex')}`;
  private readonly heard = new Set<string>();
  private readonly arrivals = new EventEmitter();
  private readonly cleanUps: (() => unknown)[] = [];

  get isRunning(): boolean {
    return this.child.exitCode === null && this.child.signalCode === null;
  }

  async start(cwd: string, stack: Stack): Promise<void> {
    this.database = await createDatabase(stack.engine, stack.databaseUrl);
    this.proxy = new CommitProxy(new URL(this.database.url));
    this.cleanUps.push(
      () => this.database.drop(),
      () => this.proxy.close(),
    );
    await this.connectToBrokers(stack);
    const partner = http2.createServer((_, response) => response.end()).listen(0, '127.0.0.1');
    await once(partner, 'listening');
    const env = {
      PREFIX: this.prefix,
      DATABASE_URL: await this.proxy.listen(),
      REDIS_URL: stack.redisUrl,
      AMQP_URL: stack.amqpUrl,
      PARTNER_URL: `http://127.0.0.1:${(partner.address() as AddressInfo).port}`,
      OUTBOX_RECOVERY_GRACE_MS: '500',
    };
    this.child = fork('src/main.js', { cwd, env, execPath: stack.node, execArgv: [], silent: true });
    this.cleanUps.push(
      () => partner.close(),
      () => this.child.kill('SIGKILL'),
    );
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.on('data', (text) => (this.log += String(text)));
    const [ports] = await Promise.race([once(this.child, 'message'), once(this.child, 'close')]);
    if (!this.isRunning) throw new Error(this.log);
    await this.connectToService(ports);
  }

  private async connectToBrokers({ redisUrl, amqpUrl }: Stack): Promise<void> {
    this.redis = new Redis(redisUrl);
    const connection = await amqp.connect(amqpUrl, { noDelay: true });
    this.cleanUps.push(
      () => this.redis.del(`${this.prefix}.placed`).then(() => this.redis.quit()),
      () => connection.close(),
    );
    this.channel = await connection.createChannel();
    for (const name of ['orders', 'pings', 'out'])
      await this.channel.assertQueue(`${this.prefix}.${name}`, { expires: 120_000 });
    const onMessage = (message) => this.hear(`message ${JSON.parse(String(message.content)).id}`);
    await this.channel.consume(`${this.prefix}.out`, onMessage, { noAck: true });
  }

  private async connectToService([port, http2Port]: [number, number]): Promise<void> {
    this.port = port;
    this.session = http2.connect(`http://127.0.0.1:${http2Port}`).on('error', ignore);
    this.socket = (await this.openSocket()).on('message', (text) => this.hear(`broadcast ${String(text)}`));
    const [events] = await once(this.request('events').end(), 'response');
    createInterface(events)
      .on('error', ignore)
      .on('line', (line) => this.hear(line));
  }

  async openSocket(): Promise<WebSocket> {
    const socket = new WebSocket(`ws://127.0.0.1:${this.port}`).on('error', ignore);
    await once(socket, 'open');
    return socket;
  }

  request(route: string, signal?: AbortSignal): http.ClientRequest {
    return http
      .request(`http://127.0.0.1:${this.port}/${route}`, { method: 'POST', agent: false, signal })
      .on('error', ignore);
  }

  /** Rejects unless the status is 200. All requests of HTTP/2 share one connection. */
  async post(
    route: string,
    body: object = {},
    { isHttp2 = false, signal }: { isHttp2?: boolean; signal?: AbortSignal } = {},
  ): Promise<void> {
    const request = isHttp2
      ? this.session.request({ ':method': 'POST', ':path': `/${route}` }, { signal }).resume()
      : this.request(route, signal);
    const status = await new Promise((resolve, reject) => {
      request.on('response', (response) => resolve(isHttp2 ? response[':status'] : response.resume().statusCode));
      request.on('error', reject).on('close', resolve).end(JSON.stringify(body));
    });
    if (status !== 200) throw new Error(`the status is ${String(status)}`);
  }

  send(queue: 'orders' | 'pings', body: object): void {
    this.channel.sendToQueue(`${this.prefix}.${queue}`, Buffer.from(JSON.stringify(body)));
  }

  private hear(text: string): void {
    this.heard.add(text);
    this.arrivals.emit(text);
  }

  async waitFor(text: string): Promise<void> {
    if (!this.heard.has(text)) await once(this.arrivals, text);
  }

  /** Lists what has become of the ids that contain `tag`, as in `row a` and `message a`. Messages are read before rows. */
  async listEffects(tag: string): Promise<ReadonlySet<string>> {
    const entries = await this.redis.xrevrange(`${this.prefix}.placed`, '+', '-', 'COUNT', 100);
    const told = [...this.heard, ...entries.map(([, fields]) => `message ${fields[fields.indexOf('id') + 1]}`)];
    const rows = [...(await this.database.rows('items')), ...(await this.database.rows('parts'))];
    return new Set(
      [...told, ...rows.map(({ id }) => `row ${String(id).split(' ')[0]}`)].filter((each) => each.includes(tag)),
    );
  }

  async stop(): Promise<void> {
    for (const cleanUp of this.cleanUps.splice(0).reverse()) await cleanUp();
  }
}
