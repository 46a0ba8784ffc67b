import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import ts from 'typescript';
import { onTestFinished } from 'vitest';
import { installRuntime } from '../../../scripts/installed-runtime.mjs';
import { renderAll } from '../../outbox-code/render.js';
import { transpile } from '../../transpile.js';

/** An application with every kind of background work. Each kind prints a line when it is set up or runs. */
const appModule = `import { RabbitMQModule, RabbitSubscribe } from '@golevelup/nestjs-rabbitmq';
import { BullModule, Processor, WorkerHost } from '@nestjs/bullmq';
import { forwardRef, Inject, Injectable, Module } from '@nestjs/common';
import { ConfigModule, ConfigService, registerAs } from '@nestjs/config';
import { ClientProxyFactory, ClientsModule, Transport } from '@nestjs/microservices';
import { Cron, Interval, ScheduleModule } from '@nestjs/schedule';
import { TypeOrmModule } from '@nestjs/typeorm';
import { DataSource } from 'typeorm';

const { AMQP_URL, DATABASE_URL, REDIS_URL, KAFKA_BROKER, NAME } = process.env;
const ran = (what) => { process.stdout.write('ran ' + what + '\\n'); };

@Injectable()
class Prefix {
  constructor(@Inject(forwardRef(() => Names)) names) { this.text = NAME; }
}

@Injectable()
class Names {
  constructor(@Inject(forwardRef(() => Prefix)) private prefix) {}
  onModuleInit() { ran('dependency-hook'); }
}

@Module({ providers: [Prefix, Names], exports: [Names] })
class NamesModule {}

@Injectable()
class Jobs {
  constructor(@Inject('EVENTS') private client, @Inject(DataSource) private database) { ran('constructor'); }
  async onModuleInit() { await this.database.initialize(); ran('module-init'); }
  async onApplicationBootstrap() { await this.client.connect(); ran('bootstrap'); }
  @Cron('* * * * * *') cron() { ran('cron'); }
  @Interval(10) interval() { ran('interval'); }
  @RabbitSubscribe({ queue: NAME + '-work' }) subscriber() { ran('subscriber'); }
}

@Processor(NAME)
class Worker extends WorkerHost {
  async process() { ran('processor'); }
}

@Module({
  imports: [
    ConfigModule.forRoot({ isGlobal: true, ignoreEnvFile: true, load: [async () => ({ database: { url: DATABASE_URL } })] }),
    ConfigModule.forFeature(registerAs('broker', () => ({ url: AMQP_URL }))),
    TypeOrmModule.forRootAsync({
      inject: [ConfigService],
      useFactory: (config) => ({ type: 'postgres', url: config.getOrThrow('database.url'), manualInitialization: true }),
    }),
    ClientsModule.registerAsync([{
      name: 'EVENTS',
      imports: [NamesModule],
      inject: [ConfigService, Names],
      useFactory: async (config, names) => ({ transport: Transport.RMQ, options: { urls: [config.getOrThrow('broker.url')], queue: NAME } }),
    }]),
    ScheduleModule.forRoot(),
    BullModule.forRoot({ connection: { url: REDIS_URL } }),
    BullModule.registerQueue({ name: NAME }),
    RabbitMQModule.forRoot({ uri: AMQP_URL }),
  ],
  providers: [
    Jobs,
    Worker,
    {
      provide: 'NOWHERE',
      useFactory: async () => {
        const client = ClientProxyFactory.create({ transport: Transport.RMQ, options: { urls: [AMQP_URL], queue: NAME + '-missing', noAssert: true } });
        await client.connect();
        return client;
      },
    },
    {
      provide: 'KAFKA',
      useFactory: () => ClientProxyFactory.create({ transport: Transport.KAFKA, options: { client: { brokers: [KAFKA_BROKER] }, consumer: { groupId: NAME } } }),
    },
  ],
})
export class LedgerModule {}
`;

const service = `import 'reflect-metadata';
import { NestFactory } from '@nestjs/core';
import { LedgerModule } from './ledger.module';
void NestFactory.createApplicationContext(LedgerModule, { logger: ['error'] });
`;

const routes = `export const routes = {
  'to.queue': { transport: 'nest', client: 'EVENTS', pattern: 'placed' },
  'to.nowhere': { transport: 'nest', client: 'NOWHERE', pattern: 'placed' },
  'to.kafka': { transport: 'nest', client: 'KAFKA', pattern: process.env.NAME },
};
`;

/** Compiles the application and its generated relay, and returns their folder. Run them with `--preserve-symlinks`. */
export function buildBusyApp(nest: 10 | 11): string {
  const modules = path.resolve('node_modules');
  mkdirSync(path.join(modules, '.cache'), { recursive: true });
  const folder = mkdtempSync(path.join(modules, '.cache', 'outboxify-busy-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  const rendered = renderAll({ importExtension: '', quotes: 'single' }, ['nest']);
  const files = new Map(rendered.map(({ file, content }) => [file, content]))
    .set('source/ledger.module.ts', appModule)
    .set('source/service.ts', service)
    .set('source/outbox/routes.ts', routes);
  const compilerOptions = {
    module: ts.ModuleKind.CommonJS,
    target: ts.ScriptTarget.ES2022,
    experimentalDecorators: true,
    esModuleInterop: true,
  };
  for (const [file, text] of files) {
    const target = path.join(folder, file.replace(/\.ts$/, '.js'));
    mkdirSync(path.dirname(target), { recursive: true });
    writeFileSync(target, transpile(text, { compilerOptions }));
  }
  const link = (name: string, installed = name): void => {
    const at = path.join(folder, 'node_modules', name);
    mkdirSync(path.dirname(at), { recursive: true });
    symlinkSync(path.join(modules, installed), at, 'junction');
  };
  for (const name of ['core', 'common', 'microservices'])
    link(`@nestjs/${name}`, nest === 10 ? `nest-10-${name}` : undefined);
  for (const name of ['config', 'schedule', 'bullmq', 'bull-shared', 'typeorm']) link(`@nestjs/${name}`);
  for (const name of ['nestjs-rabbitmq', 'nestjs-discovery']) link(`@golevelup/${name}`);
  installRuntime(folder);
  return folder;
}
