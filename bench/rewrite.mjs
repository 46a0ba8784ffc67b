// Measures the CPU time of the commands that change a NestJS service of 200 files, with their compiler and after a scan.
//   npm run build && node bench/rewrite.mjs [--beside <another checkout>]
// With `--beside`, it also prints the ratios to that checkout in the same run. It needs bash.
import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { installInRepository } from '../scripts/installed-runtime.mjs';

const checkout = fileURLToPath(new URL('..', import.meta.url));
const { values: flags } = parseArgs({ options: { beside: { type: 'string' } } });
/** The shell counts the time of a compiler's process only if Node has seen it end. */
const awaitChildren = 'data:text/javascript,process.once("beforeExit",()=>setTimeout(()=>{},200))';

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

const appModule = `import { Module } from '@nestjs/common';
import { TypeOrmModule } from '@nestjs/typeorm';

@Module({ imports: [TypeOrmModule.forRoot({ type: 'postgres', autoLoadEntities: true })] })
export class AppModule {}
`;

function createService() {
  const folder = mkdtempSync(path.join(tmpdir(), 'outboxify-bench-'));
  const write = (file, text) => writeFileSync(path.join(folder, file), text);
  const packages = ['@nestjs/common', '@nestjs/microservices', '@nestjs/typeorm', 'typeorm', 'pg'];
  const compilerOptions = { module: 'commonjs', target: 'ES2022', strict: true, experimentalDecorators: true };
  mkdirSync(path.join(folder, 'src'));
  write('package.json', JSON.stringify({ dependencies: Object.fromEntries(packages.map((name) => [name, '*'])) }));
  write('tsconfig.json', JSON.stringify({ compilerOptions: { ...compilerOptions, skipLibCheck: true } }));
  write('src/app.module.ts', appModule);
  for (let n = 0; n < 100; n += 1) {
    write(`src/item-${n}.entity.ts`, entity(n));
    write(`src/item-${n}.service.ts`, service(n));
  }
  symlinkSync(path.join(checkout, 'node_modules'), path.join(folder, 'node_modules'), 'junction');
  return folder;
}

/** Returns the seconds of CPU that each command takes. */
function measure(tool) {
  const cwd = createService();
  const node = [process.execPath, '--import', awaitChildren, path.resolve(tool, 'bin/outboxify.js')];
  const run = (command) => {
    const script = 'TIMEFORMAT="%U %S"; time "$@"';
    const options = { cwd, encoding: 'utf8', env: { ...process.env, LC_ALL: 'C' }, maxBuffer: 2 ** 26 };
    const { status, stdout, stderr } = spawnSync('bash', ['-c', script, 'bash', ...node, ...command.split(' ')], options);
    const isUnchecked = command.startsWith('rewrite') && (stdout + stderr).includes('not checked');
    if (status > (command === 'scan' ? 1 : 0) || isUnchecked) throw new Error(stdout + stderr);
    const [user, system] = stderr.trim().split('\n').at(-1).split(' ').map(Number);
    return [command, user + system];
  };
  try {
    run('init');
    run('scan');
    const setUp = run('migration outbox --write');
    run('scan');
    const commands = [
      'explain Service7.add',
      'rewrite Service7.add --to dual-publish',
      'rewrite Service7.tell --to dual-publish',
      'rewrite --all',
    ];
    return new Map([setUp, ...commands.map(run)]);
  } finally {
    rmSync(cwd, { recursive: true });
  }
}

await installInRepository();
const own = measure(checkout);
const other = flags.beside === undefined ? null : measure(flags.beside);
for (const [command, seconds] of own) {
  const before = other?.get(command);
  const ratio = before === undefined ? '' : `, ${(seconds / before).toFixed(2)} of ${before.toFixed(1)} s`;
  console.log(`${command}: ${seconds.toFixed(1)} s of CPU${ratio}`);
}
