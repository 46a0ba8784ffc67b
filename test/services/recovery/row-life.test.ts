// The life of a row with default settings, in a process of its own.
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { createConnection } from 'mysql2/promise';
import { beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { generateClient } from '../../drivers/prisma-client.js';
import { placeExplicitRuntime } from '../../drivers/runtime.js';
import { createDatabase } from '../../drivers/server.js';
import { repetitions } from '../../repetitions.js';
import { service } from '../service.js';

const names = ['postgres', 'mariadb', 'mysql', 'mongodb', 'prisma'] as const;
const [postgresql, mariadb, mysql, mongodb, prisma] = await Promise.all(names.map(service));
const servers = { postgresql, mariadb, mysql, mongodb };
const secret = 'open-sesame';
const toText = (value) => (typeof value === 'string' ? value : JSON.stringify(value));

const on = (engine, ...libraries) => libraries.map((library) => ({ library, engine }));
const stacks = [
  ...on('postgresql', 'pg', 'knex', 'kysely', 'typeorm', 'prisma'),
  ...on('mariadb', 'mysql2'),
  ...on('mysql', 'typeorm'),
  { library: 'mongodb', engine: 'mongodb', tool: 'mongodb-7' },
  ...repetitions(
    ...on('postgresql', 'drizzle', 'sequelize'),
    ...on('mariadb', 'knex', 'sequelize', 'prisma'),
    ...['mikro-orm-6', 'mikro-orm-7'].map((tool) => ({ library: 'mikro-orm', engine: 'postgresql', tool })),
  ),
];

describe.for(stacks)('$library on $engine', (stack) => {
  const { library, engine } = stack;
  const isHere = servers[engine].available && (library !== 'prisma' || prisma.available);
  const test = it.skipIf(!isHere);
  let database, settings;

  function start(scene, more = {}, env = {}) {
    const given = JSON.stringify({ ...settings, scene, ...more });
    const child = spawn(process.execPath, ['test/services/recovery/row-life-host.cjs', given], { env });
    const host = { output: '', ended: once(child, 'close') };
    for (const stream of [child.stdout, child.stderr]) stream.on('data', (text) => (host.output += text));
    onTestFinished(() => void child.kill('SIGKILL'));
    return host;
  }
  async function play(scene, more = {}) {
    const host = start(scene, more);
    expect((await host.ended)[1], host.output).toBe('SIGKILL');
    return host.output;
  }

  beforeAll(async () => {
    if (!isHere) return undefined;
    database = await createDatabase(engine, servers[engine].url);
    const folder = placeExplicitRuntime(library, engine, stack);
    const client = library === 'prisma' && { folder: prisma.url, client: generateClient(prisma.url, engine) };
    settings = { ...stack, folder, secret, url: database.url, prisma: client };
    return () => database.drop().then(() => rmSync(folder, { recursive: true }));
  });
  beforeEach(() => database?.reset());

  test('is marked when its send resolves, and then has only its commit note', async () => {
    expect(await play('dies behind its send')).toBe('sent\n');

    const [row] = await database.rows('outbox');
    expect([row.status, toText(row.payload)]).toEqual(['sent', '{}']);
    expect(JSON.parse(toText(row.delivery))).toEqual({ commitNote: expect.objectContaining({ caller: 'store' }) });
  });

  // Prisma connects again for a mark.
  if (library !== 'prisma')
    test('is marked before the pool closes, if nothing has waited for it', async () => {
      await play('closes without waiting');

      expect(await database.rows('outbox')).toMatchObject([{ status: 'sent' }]);
    });

  if (['pg', 'mysql2', 'typeorm'].includes(library))
    test("is marked while its handler keeps the pool's last connection", async () => {
      await play('keeps its connection');

      expect(await database.rows('outbox')).toMatchObject([{ status: 'sent' }]);
    });

  if (['pg', 'mysql2', 'typeorm'].includes(library))
    test('waits for a pool that is only busy, and takes no connection beyond its size', async () => {
      expect(await play('finds the pool busy')).toMatch(/released\n(?:sent\n)?marked\n$/);
    });

  if (['pg', 'prisma'].includes(library))
    test('is recovered by an idle worker, which still ends by itself', async () => {
      await play('dies behind its commit');
      const sockets = [];
      const broker = createServer((socket) => sockets.push(socket)).listen(0, '127.0.0.1');
      await once(broker, 'listening');

      const worker = start('idles', { port: broker.address().port }, { OUTBOX_RECOVERY_GRACE_MS: '1200' });

      await vi.waitUntil(async () => (await database.rows('outbox'))[0].status === 'sent', 200_000);
      broker.close();
      sockets.forEach((socket) => socket.end());
      expect(await worker.ended).toEqual([0, null]);
      expect(worker.output).toContain(secret);
      expect(JSON.stringify(await database.rows('outbox'))).not.toContain(secret);
    });

  if (engine === 'mongodb') return;

  test('is not stored by a user who could not mark it', async () => {
    const url = new URL(database.url);
    const user = `u${randomBytes(5).toString('hex')}`;
    const isPostgres = engine === 'postgresql';
    await database.query(
      isPostgres
        ? `CREATE USER ${user} PASSWORD '${user}'; GRANT SELECT, INSERT ON items, outbox TO ${user}`
        : `CREATE USER ${user} IDENTIFIED BY '${user}'; GRANT SELECT, INSERT ON ${url.pathname.slice(1)}.* TO ${user}`,
    );
    onTestFinished(() => database.query(`${isPostgres ? `DROP OWNED BY ${user}; ` : ''}DROP USER ${user}`));
    Object.assign(url, { username: user, password: user });
    // MySQL then has the password in its cache, so that the service needs neither TLS nor its public key.
    if (engine === 'mysql') await (await createConnection({ uri: url.href, allowPublicKeyRetrieval: true })).end();

    const output = await play('dies behind its send', { url });

    expect(output).toMatch(/^sent$/m);
    expect(output).toContain('Grant SELECT, INSERT, UPDATE and DELETE');
    expect([await database.rows('outbox'), (await database.rows('items')).length]).toEqual([[], 2]);
  });

  test('reaches no error log if it is refused', async () => {
    const output = await database.withoutOutbox(() => play('logs its errors'));

    const decoded = (output.match(/[\w+/]{20,}/g) ?? []).flatMap((text) =>
      ['base64', 'hex'].map((encoding) => Buffer.from(text, encoding).toString()),
    );
    expect(output).toContain('could not be stored');
    expect([output, ...decoded].join()).not.toContain(secret);
  });
});
