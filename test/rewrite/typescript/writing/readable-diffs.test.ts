import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { openContext } from '../../../../src/cli/context.js';
import { readProject } from '../../../../src/cli/facts.js';
import { isSameCode } from '../../../../src/editing/same-code.js';
import { previewRewrite } from '../../../../src/rewrite/execute.js';
import { breakLongLines } from '../../../../src/rewrite/typescript/writing/edits/long-lines.js';
import { memoryWorkspace } from '../../../../src/workspace/workspace.js';
import { outboxify } from '../../../cli/in-process.js';
import { temporaryProject } from '../../../project.js';

vi.setConfig({ testTimeout: 180_000 });

const dependencies = { '@nestjs/common': '11', '@nestjs/typeorm': '11', typeorm: '0.3.27', pg: '8', amqplib: '0.10' };
const imports = `import { Injectable, Module } from '@nestjs/common';
import { InjectRepository, TypeOrmModule } from '@nestjs/typeorm';
import { Channel } from 'amqplib';
import { Repository } from 'typeorm';
`;
const save = 'const loom = await this.looms.save({ id: 1 });';
const publish = "this.channel.publish('mill', 'loomTransaction.made', Buffer.from(JSON.stringify({ id: 1 })));";
const method = (signature: string, ...lines: string[]) => `  ${signature} {\n    ${lines.join('\n    ')}\n  }\n`;

async function mill(...members: string[]) {
  const original = `${imports}import { Cyclic } from './cyclic';
import { Dto, Shape, Timed } from './dto';
import { Loom, Store } from './store';

@Injectable()
export class Mill {
  constructor(
    @InjectRepository(Loom) private readonly looms: Repository<Loom>,
    private readonly store: Store,
    private readonly channel: Channel,
  ) {}

${members.join('\n')}}

class Later {}
`;
  const cwd = temporaryProject({
    'package.json': JSON.stringify({ name: 'mill', dependencies }),
    'tsconfig.json': JSON.stringify({ compilerOptions: { target: 'es2022', module: 'commonjs' } }),
    'src/app.ts': `${imports}@Module({ imports: [TypeOrmModule.forRoot({ type: 'postgres' })] })\nexport class App {}\n`,
    'src/dto.ts': 'export class Dto {}\nexport interface Shape {}\nexport const Timed = () => () => undefined;\n',
    'src/cyclic.ts': "import { Mill } from './mill';\nexport class Cyclic { of = Mill; }\n",
    'src/store.ts': `${imports}export class Loom {}
@Injectable()
export class Store {
  constructor(@InjectRepository(Loom) private readonly rows: Repository<Loom>) {}
${method('async add()', 'await this.rows.save({ id: 2 });')}}
`,
    'src/mill.ts': original,
  });
  const run = async (...args: string[]) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const write = async (...args: string[]) =>
    expect(await run(...args, '--write')).toMatchObject({ reasons: [], outcome: 'written' });
  for (const role of ['outbox', 'inbox']) await run('migration', role, '--form', 'captured', '--write');
  const file = path.join(cwd, 'src/mill.ts');
  const stages = async () => (await run('scan')).findings.map(({ stage }) => stage);
  const patches = async () => {
    const context = await openContext({ cwd });
    const input = { ...context, analysis: (await readProject(context)).analysis };
    return Object.fromEntries(
      input.analysis.result.findings.map((each) => [
        each.handler.name.replace('Mill.', ''),
        previewRewrite(input, each).patch,
      ]),
    );
  };
  return { cwd, file, original, run, write, stages, patches, read: () => readFileSync(file, 'utf8') };
}

test('a return joins the scope only if its value cannot throw or change', async () => {
  const ending = (name: string, value: string) =>
    method(`@Timed()\n  async ${name}()`, 'console.log();', save, publish, `return ${value};`);
  const { patches } = await mill(
    ending('plain', 'loom'),
    ending('object', '{ loom, ok: true }'),
    ending('computed', 'loom.owner.name'),
    method('async guarded()', 'try {', save, publish, 'return loom;', '} finally {', 'console.log();', '}'),
  );
  const heads = Object.entries(await patches()).map(([name, patch]) => [
    name,
    /\+ +(.*) dualPublish\(/.exec(patch)?.[1],
  ]);
  expect(Object.fromEntries(heads)).toEqual({
    plain: 'return',
    object: 'return',
    computed: 'const loom = await',
    guarded: 'return await',
  });
});

test.each(['\n', '\r\n'])('new long lines are broken, and mean the same (%j)', (eol) => {
  const long = 'x'.repeat(45);
  const kept = [`capture(bus, old).emit('${long}', '${long}');`, '// @ts-expect-error'];
  const excused = `capture(bus, client).emit('${long}', '${long}');`;
  const after = [
    ...kept,
    excused,
    `withInbox({ consumer: '${long}', message }, () => withOutbox({ events: [${long}, ${long}] }, async () => {`,
    `  capture(bus, client).emit(\`a, \${f(1, 2)}\`, { a: '${long}', ...${long} });`,
    '}));',
  ].join(eol);
  const broken = breakLongLines(memoryWorkspace({}), { file: 'a.ts', before: kept.join(eol), after }).after;
  expect(broken.split(eol).filter((line) => line.length > 100 || /[\r\n]/.test(line))).toEqual([kept[0], excused]);
  expect(isSameCode('a.ts', after, broken)).toBe(true);
});

const subscribe = method('async start()', "await this.channel.consume('shifts', (msg) => this.onShift(msg));");
const consumersOf = async (cwd: string) => [
  ...(await readProject(await openContext({ cwd }))).facts.consumers.values(),
];

describe('the inbox of a forwarding arrow', () => {
  test('goes into the method, under its name and with the injected repository', async () => {
    const { cwd, write, read, stages, original } = await mill(
      subscribe,
      method('private async onShift(shift)', 'await this.store.add();', publish),
    );
    await write('inbox', '--transaction', 'Mill.start');
    expect(read()).toContain(subscribe);
    expect(read()).toMatch(/message: shift,\s+database: \(\) => this\.looms/);
    expect([await consumersOf(cwd), await stages()]).toEqual([['mill.Mill.onShift'], ['dual-publish']]);
    await write('inbox', 'Mill.start', '--undo');
    expect(read()).toBe(original);
  });

  test('stays in the arrow if other code calls the method', async () => {
    const { cwd, write } = await mill(
      subscribe,
      method('private async onShift(shift)', save),
      method('replay(shift)', 'return this.onShift(shift);'),
    );
    await write('inbox', '--transaction', 'shifts');
    expect(await consumersOf(cwd)).toEqual(['mill.shifts']);
  });
});

describe('@DualPublish', () => {
  test('is used only where it is certain to change nothing else', async () => {
    const signatures = [
      'async plain(id: number, at?: Date)',
      'async dto(input: Dto)',
      'async importedInterface(input: Shape)',
      'async importCycle(input: Cyclic | null)',
      'async declaredLater(input: Later)',
      'async computedDefault(id = Math.random())',
      '@Timed()\n  async ownDecorator()',
      '// eslint-disable-next-line\n  async directive()',
      'async onShift(shift)',
    ];
    const { patches, cwd } = await mill(
      subscribe,
      ...signatures.map((each) => method(each, save, publish, 'return loom;')),
      method('async partly()', save, publish, 'console.log();'),
    );
    const all = Object.entries(await patches());
    expect(all.filter(([, patch]) => patch.includes('@DualPublish(')).map(([name]) => name)).toEqual([
      'plain',
      'dto',
      'importedInterface',
      'partly',
    ]);
    expect(all.filter(([, patch]) => / dualPublish\(/.test(patch))).toHaveLength(6);
    writeFileSync(
      path.join(cwd, 'tsconfig.json'),
      '{ "compilerOptions": { "target": "es2022", "isolatedModules": true } }',
    );
    expect((await patches()).importedInterface).toContain(' dualPublish(');
  });

  test('keeps its event when a caller gets a scope', async () => {
    const { write, read, stages } = await mill(
      method('async make()', save, publish),
      method('async order()', save, 'await this.make();', publish.replace('loomTransaction.made', 'ordered')),
    );
    for (const name of ['make', 'order']) await write('rewrite', name, '--to', 'dual-publish', '--answer', 'gap=as-is');
    expect(read().match(/(?<=ualPublish\((?:\(\) => )?)(?:\w+|\[.*?\])/g)).toEqual([
      'loomTransactionMadeRoute',
      '[loomTransactionMadeRoute, orderedRoute]',
    ]);
    expect(await stages()).not.toContain('legacy');
  });

  test('is understood by scans, a caller’s inbox, outbox-only and undo', async () => {
    const { write, read, stages, original, file } = await mill(
      subscribe,
      method('async onShift(shift)', 'await this.make();'),
      method('async make()', save, publish),
      method('async mend()', save, publish),
    );
    for (const name of ['make', 'mend']) await write('rewrite', name, '--to', 'dual-publish');
    await write('inbox', '--transaction', 'shifts');
    const dual = read();
    expect(dual.match(/ualPublish\(|ithOutbox\(/g)).toHaveLength(2);
    expect(await stages()).toEqual(['dual-publish', 'dual-publish']);
    writeFileSync(file, dual.replace(/\(\) => \w+Route/, '() => []'));
    expect((await stages()).sort()).toEqual(['dual-publish', 'legacy']);
    writeFileSync(file, dual);
    for (const name of ['make', 'mend']) await write('rewrite', name, '--to', 'outbox-only', '--force', 'test');
    const classOf = (text) => text.slice(text.indexOf('@Injectable'));
    expect([classOf(read()), await stages()]).toEqual([classOf(dual).replaceAll('DualPublish', 'StoreOnly'), []]);
    expect(read()).not.toContain('DualPublish');
    await write('inbox', 'shifts', '--undo');
    for (const name of ['make', 'make', 'mend', 'mend']) await write('rewrite', name, '--undo');
    expect(read()).toBe(original);
  });
});
