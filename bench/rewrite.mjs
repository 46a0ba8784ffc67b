// Measures the CPU time of one rewrite, with its type check and without a cache, in a NestJS service of 200 files.
//   npm run build && node bench/rewrite.mjs [--beside <another checkout>]
// With `--beside`, it also prints the ratio to that checkout in the same run.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

const checkout = fileURLToPath(new URL('..', import.meta.url));
const { values: flags } = parseArgs({ options: { beside: { type: 'string' } } });
const reportCpu = 'data:text/javascript,process.on("exit",()=>console.error(JSON.stringify(process.cpuUsage())))';

const entity = (n) => `import { Column, Entity, PrimaryGeneratedColumn } from 'typeorm';

@Entity()
export class Item${n} {
  @PrimaryGeneratedColumn() id!: number;
  @Column() name!: string;
}
`;

const service = (n) => `import { Inject, Injectable } from '@nestjs/common';
import { ClientProxy } from '@nestjs/microservices';
import { InjectRepository } from '@nestjs/typeorm';
import { Repository } from 'typeorm';
import { Item${n} } from './item-${n}.entity';
import { installInRepository } from '../scripts/installed-runtime.mjs';

await installInRepository();

@Injectable()
export class Service${n} {
  constructor(
    @InjectRepository(Item${n}) private readonly items: Repository<Item${n}>,
    @Inject('EVENTS') private readonly client: ClientProxy,
  ) {}

  async add(name: string) {
    const item = await this.items.save({ name });
    this.client.emit('item${n}.added', { id: item.id });
  }

  async tell(name: string, pattern: string) {
    const item = await this.items.save({ name });
    this.client.emit(pattern, item);
  }
}
`;

function createService() {
  const folder = mkdtempSync(path.join(tmpdir(), 'outboxify-bench-'));
  const write = (file, text) => writeFileSync(path.join(folder, file), text);
  const packages = ['@nestjs/common', '@nestjs/microservices', '@nestjs/typeorm', 'typeorm', 'pg'];
  const compilerOptions = { module: 'commonjs', target: 'ES2022', strict: true, experimentalDecorators: true };
  mkdirSync(path.join(folder, 'src'));
  write('package.json', JSON.stringify({ dependencies: Object.fromEntries(packages.map((name) => [name, '*'])) }));
  write('tsconfig.json', JSON.stringify({ compilerOptions: { ...compilerOptions, skipLibCheck: true } }));
  for (let n = 0; n < 100; n += 1) {
    write(`src/item-${n}.entity.ts`, entity(n));
    write(`src/item-${n}.service.ts`, service(n));
  }
  symlinkSync(path.join(checkout, 'node_modules'), path.join(folder, 'node_modules'), 'junction');
  return folder;
}

/** Returns the seconds of CPU that the rewrite of each handler takes. */
function measure(tool, handlers) {
  const cwd = createService();
  const run = (...args) =>
    spawnSync(process.execPath, ['--import', reportCpu, path.resolve(tool, 'bin/outboxify.js'), ...args], {
      cwd,
      encoding: 'utf8',
    });
  try {
    run('init');
    run('migration', 'outbox', '--write');
    return handlers.map((handler) => {
      const { status, stdout, stderr } = run('rewrite', handler, '--to', 'dual-publish', '--no-cache');
      if (status !== 0 || (stdout + stderr).includes('not checked')) throw new Error(stdout + stderr);
      const { user, system } = JSON.parse(stderr.trim().split('\n').at(-1));
      return (user + system) / 1e6;
    });
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

const [explicit, captured] = measure(checkout, ['Service7.add', 'Service7.tell']);
console.log(`explicit ${explicit.toFixed(1)} s, captured ${captured.toFixed(1)} s of CPU`);
if (flags.beside !== undefined) {
  const [other] = measure(flags.beside, ['Service7.add']);
  console.log(`explicit: ${(explicit / other).toFixed(2)} of ${other.toFixed(1)} s in ${flags.beside}`);
}
