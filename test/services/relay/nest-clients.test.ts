import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { symlinkSync } from 'node:fs';
import { createServer, type AddressInfo } from 'node:net';
import path from 'node:path';
import { promisify } from 'node:util';
import { expect, it, onTestFinished } from 'vitest';
import { createStatements, newTable } from '../../../src/sql/create.js';
import { defaultTables } from '../../../src/sql/tables.js';
import { temporaryProject } from '../../project.js';
import { runOk } from '../../command-line.js';
import { compile } from '../../compile.js';
import { isHere, target } from '../target.js';

const appModule = `import { Module } from '@nestjs/common';
import { ClientProxy, type ReadPacket } from '@nestjs/microservices';
import { Settings } from './settings';
import { EVENTS } from './tokens';

class PrintingClient extends ClientProxy {
  constructor() {
    super();
    this.initializeSerializer({});
  }
  async connect(): Promise<void> {}
  close(): void {}
  unwrap(): never { throw new Error('no connection'); }
  protected publish(): never { throw new Error('events only'); }
  protected async dispatchEvent<T>({ pattern, data }: ReadPacket): Promise<T> {
    console.log(\`emitted \${pattern} \${data.id}\`);
    return undefined as T;
  }
}

@Module({
  providers: [
    Settings,
    { provide: EVENTS, useFactory: () => new PrintingClient() },
    { provide: 'CONSUMER', useFactory: () => { throw new Error('The relay must not create this provider.'); } },
  ],
})
export class AppModule {}
`;

const settings = `import { Injectable } from '@nestjs/common';

@Injectable()
export class Settings {
  readonly port = Number(process.env.BROKER_PORT);
}
`;

/** Neither client has an injection token. */
const stock = `import { Injectable } from '@nestjs/common';
import { Client, ClientProxy, ClientProxyFactory, Transport } from '@nestjs/microservices';
import { PrismaClient } from '@prisma/client';
import { Settings } from './settings';

const prisma = new PrismaClient();

@Injectable()
export class Stock {
  private readonly made: ClientProxy;
  @Client({ transport: Transport.TCP, options: { host: '127.0.0.1', port: Number(process.env.BROKER_PORT) } })
  private readonly decorated!: ClientProxy;

  constructor(settings: Settings) {
    this.made = ClientProxyFactory.create({ transport: Transport.TCP, options: { host: '127.0.0.1', port: settings.port } });
  }

  async add(id: number): Promise<void> {
    await prisma.item.create({ data: { id } });
    this.made.emit('stock.added', { id });
  }

  async remove(id: number): Promise<void> {
    await prisma.item.delete({ where: { id } });
    this.decorated.emit('stock.removed', { id });
  }
}
`;

it.skipIf(!isHere.postgresql)(
  "a relay for Prisma opens the database itself and sends through the application's Nest clients, with and without a token",
  async () => {
    const root = temporaryProject({
      'package.json': JSON.stringify({
        name: 'orders',
        dependencies: { '@prisma/client': '^6', '@nestjs/microservices': '^11', pg: '^8' },
      }),
      'tsconfig.json': JSON.stringify({
        compilerOptions: {
          module: 'node16',
          target: 'es2022',
          strict: true,
          skipLibCheck: true,
          experimentalDecorators: true,
          types: ['node'],
          rootDir: 'src',
          outDir: 'dist',
        },
        files: ['src/outbox/relay/main.ts'],
      }),
      'prisma/schema.prisma': 'datasource db {\n  provider = "postgresql"\n  url = env("DATABASE_URL")\n}\n',
      'src/app.module.ts': appModule,
      'src/settings.ts': settings,
      'src/stock.ts': stock,
      'src/tokens.ts': "export const EVENTS = Symbol('EVENTS');\n",
      'src/outbox/routes/order-placed.ts':
        "import { EVENTS } from '../../tokens';\nexport const orderPlaced = { type: 'order.placed', transport: 'nest', destinations: ['order.*'], client: EVENTS };\n",
    });
    await runOk(root, ['migration', 'outbox', '--write']);
    for (const name of ['Stock.add', 'Stock.remove'])
      await runOk(root, ['rewrite', name, '--to', 'dual-publish', '--write']);
    await runOk(root, ['relay', '--write']);
    expect(await runOk(root, ['update'])).toMatchObject({ outcome: 'nothing-to-do' });
    symlinkSync(path.resolve('node_modules'), path.join(root, 'node_modules'), 'junction');
    expect(compile(root)).toEqual([]);

    const at = await target('postgresql');
    const { spec, options } = newTable(defaultTables, 'outbox');
    for (const statement of createStatements(spec, options)) await at.run(statement);
    for (const type of ['order.placed', 'stock.added', 'stock.removed'])
      await at.run(`INSERT INTO outbox (id, aggregate_type, aggregate_id, message_type, payload, delivery)
    VALUES (gen_random_uuid(), 'Order', '7', '${type}', '{"id":7}', '{"destination":"${type}","encoding":"json"}')`);
    let received = '';
    const broker = createServer((socket) => socket.on('data', (bytes) => (received += String(bytes))));
    await once(broker.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void broker.close());
    const env = {
      BROKER_PORT: String((broker.address() as AddressInfo).port),
      DATABASE_URL: at.url,
      OUTBOX_CUT_OVER_AT: new Date(Date.now() - 60_000).toISOString(),
      OUTBOX_TIME_LIMIT_MS: '1000',
      OUTBOX_MONITORING_PORT: '0',
    };
    const { stdout, stderr } = await promisify(execFile)(process.execPath, ['dist/outbox/relay/main.js'], {
      cwd: root,
      env,
    });
    expect(stdout + stderr).toContain('emitted order.placed 7');
    for (const type of ['stock.added', 'stock.removed'])
      expect(received).toContain(`{"pattern":"${type}","data":{"id":7}}`);
    expect(await at.query('SELECT DISTINCT status FROM outbox')).toEqual([{ status: 'sent' }]);
  },
  120_000,
);
