import { spawn, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import path from 'node:path';
import { afterAll } from 'vitest';
import type { ServiceConfig } from '../../../src/core/config.js';
import { withConnection } from '../../../src/check/schema/connection.js';
import { createStatements, newTable } from '../../../src/sql/create.js';
import { defaultTables } from '../../../src/sql/tables.js';
import { renderStandalone } from '../../outbox-code/render.js';
import { freePort } from './relay-kit.js';
import { transpile } from '../../transpile.js';

export type Stack = Pick<ServiceConfig, 'orm'> & { readonly database: 'postgresql' | 'mariadb' };

const ends: (() => unknown)[] = [];
afterAll(async () => {
  for (const end of ends.splice(0).reverse()) await end();
});

/** A database with the outbox, or without it, dropped when the tests of the file are done; answers its address. */
export async function createOutbox(
  server: string,
  { database, hasTable = true }: Pick<Stack, 'database'> & { readonly hasTable?: boolean },
): Promise<string> {
  const name = `alone_${randomBytes(5).toString('hex')}`;
  const url = new URL(server);
  await execute(server, `CREATE DATABASE ${name}`);
  ends.push(() => execute(server, `DROP DATABASE ${name}${database === 'postgresql' ? ' WITH (FORCE)' : ''}`));
  url.pathname = `/${name}`;
  const { spec, options } = newTable(defaultTables, 'outbox', database);
  if (hasTable) await execute(url.href, ...createStatements(spec, options));
  return url.href;
}

/** Stores an event; answers its id. */
export async function storeEvent(url: string): Promise<string> {
  const id = `018f2b6a-0000-7000-8000-${randomBytes(6).toString('hex')}`;
  const value = url.startsWith('postgres') ? `'${id}'` : `x'${id.replaceAll('-', '')}'`;
  await execute(
    url,
    `INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, available_at) VALUES (${value}, 'order', '1', 'order.placed', '{"eventId": "${id}"}', CURRENT_TIMESTAMP)`,
  );
  return id;
}

/** The generated code, compiled, which publishes to this queue; answers its folder. */
export function buildAlone(stack: Stack, queue: string): string {
  const cache = path.resolve('node_modules/.cache');
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(path.join(cache, 'outboxify-alone-'));
  ends.push(() => rmSync(folder, { recursive: true, force: true }));
  for (const { file, content } of renderStandalone(stack, { importExtension: '', quotes: 'single' })) {
    const text = file.endsWith('/routes.ts')
      ? `export const routes = { 'order.placed': { transport: 'amqp', queue: '${queue}' } };\n`
      : content;
    const target = path.join(folder, file.replace(/\.ts$/, '.js'));
    mkdirSync(path.dirname(target), { recursive: true });
    writeFileSync(
      target,
      transpile(text, {
        compilerOptions: { module: 'commonjs', target: 'es2022', esModuleInterop: true },
      }),
    );
  }
  return folder;
}

export interface AloneRelay {
  readonly child: ChildProcess;
  /** All that it has printed, on either stream. */
  output(): string;
  /** Its exit code. */
  readonly ended: Promise<number | null>;
}

export function startAlone(folder: string, env: Readonly<Record<string, string>>): AloneRelay {
  const child = spawn(process.execPath, [path.join(folder, 'source/outbox/relay/main.js')], {
    env: {
      PATH: process.env['PATH'] ?? '',
      OUTBOX_MONITORING_PORT: '0',
      OUTBOX_CUT_OVER_AT: '2020-01-01T00:00:00Z',
      ...env,
    },
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.on('data', (chunk: Buffer) => {
      output += chunk.toString();
    });
  ends.push(() => child.kill('SIGKILL'));
  return {
    child,
    output: () => output,
    ended: once(child, 'close').then(([code]: unknown[]) => code as number | null),
  };
}

function execute(url: string, ...statements: string[]): Promise<void> {
  return withConnection(
    url,
    async (connection) => {
      for (const statement of statements) await connection.execute(statement);
    },
    { isWriting: true },
  );
}

/** A way to a server that can be shut: to its clients, it has died then. */
export async function openDoor(
  url: string,
): Promise<{ readonly url: string; open(): Promise<void>; shut(): Promise<void> }> {
  const target = new URL(url);
  const sockets = new Set<Socket>();
  const server = createServer((client) => {
    const far = connect(Number(target.port), target.hostname);
    for (const [socket, other] of [
      [client, far],
      [far, client],
    ] as const) {
      sockets.add(socket);
      socket
        .on('error', () => undefined)
        .on('close', () => {
          sockets.delete(socket);
          other.destroy();
        })
        .pipe(other);
    }
  });
  const port = await freePort();
  const open = async (): Promise<void> => {
    await once(server.listen(port, '127.0.0.1'), 'listening');
  };
  const shut = async (): Promise<void> => {
    const closed = once(server, 'close');
    server.close();
    for (const socket of sockets) socket.resetAndDestroy();
    await closed;
  };
  await open();
  ends.push(() => (server.listening ? shut() : undefined));
  const near = new URL(url);
  near.host = `127.0.0.1:${port}`;
  return { url: near.href, open, shut };
}
