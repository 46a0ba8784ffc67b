import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import type { TestDatabase } from '../drivers/server.js';

/** Where a connection breaks: the server never gets the `request`, or the client never gets the `answer`. */
export interface Break {
  /** The keywords of the statement and a counter, such as `INSERT 2`. What a new connection sends first then shifts nothing. */
  readonly statement: string;
  readonly loses: 'request' | 'answer';
}

/** Stands between the ORM and its database. */
export interface Proxy {
  readonly url: string;
  /** Begins a run, and returns the list to which its statements are added. */
  start(at: Break | null): readonly string[];
  /** Resolves when the server has closed the connection that was broken. */
  settle(): Promise<unknown>;
  close(): void;
}

const sqlKeywords = /(?:begin|start|commit|rollback|savepoint|insert|select|update|delete|set)\b/gi;
const mongodbCommand = /^(?:insert|update|delete|find|aggregate|commitTransaction|abortTransaction)(?=\0)/;
const mysqlCommands = { query: 0x03, execute: 0x17 };
const MYSQL_PREPARE = 0x16;

/** Returns the keywords of a request, or null if it is no statement, as in a handshake. */
function readKeywords(engine: TestDatabase['engine'], request: Buffer): string | null {
  const text = request.toString('latin1');
  // The name of the command is the first key of an OP_MSG's document.
  if (engine === 'mongodb') return mongodbCommand.exec(text.slice(26))?.[0] ?? null;
  const keywords = text.match(sqlKeywords)?.join(' ').toUpperCase() ?? 'EXECUTE';
  if (engine === 'postgresql') return /^[QPB]/.test(text) ? keywords : null;
  const isFirstPacket = request[3] === 0;
  // MariaDB's client executes a new statement without waiting for the answer to its preparation.
  if (isFirstPacket && request[4] === MYSQL_PREPARE)
    return readKeywords(engine, request.subarray(4 + request.readUIntLE(0, 3)));
  return isFirstPacket && Object.values(mysqlCommands).includes(request[4]) ? keywords : null;
}

/** Returns the places at which the statements of a run can break. A lost answer matters only if the statement can commit. */
export function listBreaks(statements: readonly string[]): Break[] {
  return statements.flatMap((statement) => {
    const canCommit = /commit|insert|update|delete|execute/i.test(statement);
    return (canCommit ? (['request', 'answer'] as const) : (['request'] as const)).map((loses) => ({
      statement,
      loses,
    }));
  });
}

export async function createProxy({ engine, url }: TestDatabase): Promise<Proxy> {
  const target = new URL(url);
  const sockets = new Set<Socket>();
  let statements: string[] = [];
  let planned: Break | null = null;
  let closing: Promise<unknown> = Promise.resolve();

  const record = (keywords: string): string => {
    const earlier = statements.filter((each) => each.replace(/ \d+$/, '') === keywords);
    statements.push(`${keywords} ${earlier.length + 1}`);
    return statements[statements.length - 1];
  };
  const relay = (client: Socket): void => {
    const server = connect({ host: target.hostname, port: Number(target.port), noDelay: true });
    const closed = new Promise((resolve) => server.on('close', resolve));
    let isAnswered = true;
    let losesAnswer = false;
    for (const socket of [client, server]) {
      sockets.add(socket);
      socket.on('error', () => socket.destroy()).on('close', () => sockets.delete(socket));
    }
    client.on('close', () => void server.end());
    server.on('close', () => void client.end());
    client.on('data', (request) => {
      const keywords = isAnswered ? readKeywords(engine, request) : null;
      if (keywords === null) return server.write(request);
      isAnswered = false;
      if (record(keywords) !== planned?.statement) return server.write(request);
      closing = closed;
      losesAnswer = planned.loses === 'answer';
      if (losesAnswer) server.write(request);
      else client.destroy();
    });
    server.on('data', (answer) => {
      isAnswered = true;
      if (losesAnswer) client.destroy();
      else client.write(answer);
    });
  };

  const listener = createServer({ noDelay: true }, relay).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const own = new URL(url);
  own.host = `127.0.0.1:${(listener.address() as AddressInfo).port}`;
  if (engine === 'mongodb') {
    // The driver would find the server's own address, and wait half a second before it reconnects.
    own.searchParams.set('directConnection', 'true');
    own.searchParams.set('minHeartbeatFrequencyMS', '5');
    // After a broken connection, Mongoose buffers the next run's queries until a heartbeat, by default for ten seconds.
    own.searchParams.set('heartbeatFrequencyMS', '1000');
  }
  return {
    url: own.href,
    start(at) {
      planned = at;
      return (statements = []);
    },
    settle: () => closing,
    close() {
      listener.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
