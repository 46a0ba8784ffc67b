// A made-up monorepo of any size, whose dual writes are known.
import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const FILES_OF_A_FEATURE = 10;
const FEATURES_OF_A_SERVICE = 20;
const dependencies = Object.fromEntries(['@nestjs/common', '@nestjs/event-emitter', '@nestjs/microservices', 'typeorm', 'express', 'pg', 'amqplib', '@depot/kit'].map((name) => [name, '*']));

/** Writes services of Nest and of Express, in turns, with so many source files. Gives how many handlers lose an event on its way to a broker. */
export function writeTree(folder, files) {
  const write = (below, texts) => {
    mkdirSync(path.join(folder, below), { recursive: true });
    for (const [file, text] of Object.entries(texts)) writeFileSync(path.join(folder, below, file), text);
  };
  write('.', { 'package.json': JSON.stringify({ private: true, workspaces: ['kit', 'services/*'] }) });
  write('kit', { 'package.json': JSON.stringify({ name: '@depot/kit', main: 'index.ts' }), 'index.ts': 'export const stamped = (body: object) => ({ ...body, at: Date.now() });\n' });
  const features = Math.ceil(files / FILES_OF_A_FEATURE);
  for (let n = 0; n < features; n += 1) {
    const service = Math.floor(n / FEATURES_OF_A_SERVICE);
    if (n % FEATURES_OF_A_SERVICE === 0) write(`services/depot-${service}`, { 'package.json': JSON.stringify({ name: `depot-${service}`, dependencies }) });
    write(`services/depot-${service}/src/crates-${n}`, { ...plain(n), ...(service % 2 === 0 ? ofNest(n) : ofExpress(n)) });
  }
  return features;
}

/** Files that neither write nor publish. */
const plain = (n) => ({
  'crate.ts': `export class Crate${n} {\n  id!: string;\n  weights: number[] = [];\n}\n`,
  'names.ts': `export const SHIPPED = 'crate-${n}.shipped';\n`,
  'weight.ts': `export const weightOf = (weights: number[]) => weights.reduce((sum, weight) => sum + weight, 0);\n`,
  'message.ts': `import { stamped } from '@depot/kit';
import { Crate${n} } from './crate';
import { weightOf } from './weight';
export const toMessage = (crate: Crate${n}) => stamped({ id: crate.id, weight: weightOf(crate.weights) });\n`,
  'index.ts': `export * from './crate';\nexport * from './message';\nexport * from './names';\n`,
});

/** A write behind an injected port, and an event of the process that a subscriber passes on to a broker. */
const ofNest = (n) => ({
  'crates.ts': `import { Repository } from 'typeorm';
import { Crate${n} } from '.';
export abstract class Crates { abstract keep(crate: Crate${n}): Promise<void>; }
export class StoredCrates implements Crates {
  constructor(private readonly rows: Repository<Crate${n}>) {}
  async keep(crate: Crate${n}) { await this.rows.save(crate); }
}\n`,
  'shipping.ts': `import { EventEmitter2 } from '@nestjs/event-emitter';
import { Crate${n}, SHIPPED } from '.';
import { Crates } from './crates';
export class Shipping {
  constructor(private readonly crates: Crates, private readonly events: EventEmitter2) {}
  async ship(crate: Crate${n}) {
    await this.crates.keep(crate);
    this.events.emit(SHIPPED, crate);
  }
}\n`,
  'notices.ts': `import { OnEvent } from '@nestjs/event-emitter';
import { ClientProxy } from '@nestjs/microservices';
import { Crate${n}, SHIPPED, toMessage } from '.';
export class Notices {
  constructor(private readonly client: ClientProxy) {}
  @OnEvent(SHIPPED) tell(crate: Crate${n}) { this.client.emit(SHIPPED, toMessage(crate)); }
}\n`,
  'controller.ts': `import { Body, Controller, Post } from '@nestjs/common';
import { Crate${n} } from '.';
import { Shipping } from './shipping';
@Controller('crates-${n}') export class CratesController {
  constructor(private readonly shipping: Shipping) {}
  @Post() ship(@Body() crate: Crate${n}) { return this.shipping.ship(crate); }
}\n`,
  'module.ts': `import { Module } from '@nestjs/common';
import { CratesController } from './controller';
import { Crates, StoredCrates } from './crates';
import { Notices } from './notices';
import { Shipping } from './shipping';
@Module({ controllers: [CratesController], providers: [Shipping, Notices, { provide: Crates, useClass: StoredCrates }] })
export class CratesModule {}\n`,
});

/** A route that writes and publishes through functions, and a subscriber of the broker. */
const ofExpress = (n) => ({
  'clients.ts': `import { connect } from 'amqplib';
import { Pool } from 'pg';
export const pool = new Pool();
export const channel = await (await connect('amqp://broker')).createChannel();\n`,
  'crates.ts': `import { pool } from './clients';
export const keep = (id: string) => pool.query('INSERT INTO crates_${n} (id) VALUES ($1)', [id]);\n`,
  'notices.ts': `import { Crate${n}, SHIPPED, toMessage } from '.';
import { channel } from './clients';
export const tell = (crate: Crate${n}) => channel.sendToQueue(SHIPPED, Buffer.from(JSON.stringify(toMessage(crate))));\n`,
  'routes.ts': `import { Router } from 'express';
import { keep } from './crates';
import { tell } from './notices';
export const routes = Router().post('/crates-${n}', async (request, response) => {
  await keep(request.body.id);
  tell(request.body);
  response.end();
});\n`,
  'arrivals.ts': `import { channel } from './clients';
import { keep } from './crates';
export const listen = () => channel.consume('crate-${n}.arrived', (message) => keep(String(message?.content)));\n`,
});
