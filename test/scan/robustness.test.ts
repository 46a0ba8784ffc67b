import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import type { ScanResult } from '../../src/core/report.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';
import { isLong, skipRerun } from '../repetitions.js';

const manifest = {
  'package.json': JSON.stringify({ name: 'bees', dependencies: { typeorm: '^0.3.20', amqplib: '^0.10.4' } }),
};

const hive = `import type { Channel } from 'amqplib';
import { Repository } from 'typeorm';

export class Hive {
  constructor(private readonly combs: Repository<{ id: string }>, private readonly channel: Channel) {}

  async seal(id: string): Promise<void> {
    await this.combs.save({ id });
    this.channel.publish('bees', 'comb.sealed', Buffer.from(id));
  }
}
`;

function scan(files: Readonly<Record<string, string>>): ScanResult {
  return analyse(memoryWorkspace(files), defaultConfig).result;
}

/** The calls that the third step in size adds, over those of the second: 1 for linear work, and 5/3 for quadratic work. */
function growthOfWork(projectOf: (size: number) => Record<string, string>, step: number): number {
  // The first scan also does what is done once in a process.
  const input = JSON.stringify([1, step, 2 * step, 3 * step].map(projectOf));
  const output = execFileSync(process.execPath, ['test/scan/count-calls.mjs'], { input, encoding: 'utf8' });
  const [, small, medium, large] = JSON.parse(output) as [number, number, number, number];
  expect(medium).toBeGreaterThan(small);
  return (large - medium) / (medium - small);
}

const handlers = (result: ScanResult): string[] => result.findings.map((finding) => finding.handler.name);
const lines = (count: number, line: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => line(index)).join('\n');

it('reads folders of the source whatever they are called, and leaves out tests', () => {
  const code = ['src/test/a.ts', 'src/tests/deep/b.ts', 'apps/lab/src/e2e/c.ts', 'latest/d.ts'];
  const tests = [
    'test/e.ts',
    'apps/lab/test/f.ts',
    'tests/src/g.ts',
    'src/__tests__/h.ts',
    'src/tests/i.spec.ts',
    'e2e/j.ts',
    'src/k.servertest.ts',
    'src/m.test.unit.ts',
    'src/test/fixtures/fake-hive.ts',
    'packages/hive-test-utils/src/l.ts',
  ];
  const result = scan({ ...manifest, ...Object.fromEntries([...code, ...tests].map((file) => [file, hive])) });
  expect(result.findings.map(({ handler }) => handler.file).sort()).toEqual([...code].sort());
});

it('ends where constructors hand a transaction on to each other', () => {
  const cells = lines(
    24,
    (index) =>
      `class Cell${index} { constructor(tx) { this.left = new Cell${index + 1}(tx); this.right = new Cell${index + 1}(tx); } }`,
  );
  const build =
    'export const build = (combs: Repository<object>) => combs.manager.transaction(async (tx) => new Cell0(tx));';
  expect(handlers(scan({ ...manifest, 'src/hive.ts': `${hive}${cells}\n${build}` }))).toEqual(['Hive.seal']);
});

describe('files that can not be read', () => {
  it('lists an unparsable file and passes it over', () => {
    const result = scan({ ...manifest, 'src/hive.ts': hive, 'src/broken.ts': 'export class Broken {\n  seal( {{{\n' });
    expect(result.skipped).toMatchObject([{ file: 'src/broken.ts', reason: 'unparsable' }]);
    expect(result.skipped[0]?.message).toMatch(/line \d+/);
    expect(handlers(result)).toEqual(['Hive.seal']);
  });

  it('lists what a bundler or a minifier made and passes it over, and nothing that merely has a long line', () => {
    const made = {
      'public/app.js': `!function(e){${'var a=e.b("c");a.save(e),a.publish("d");'.repeat(200)}}(window);`,
      'public/main.js': `/******/ (() => { // webpackBootstrap\n${'/******/ \tvar a = 1;\n'.repeat(300)}})();`,
      'public/lib.cjs': `var __create = Object.create;\nvar __defProp = Object.defineProperty;\n${'var a = 1;\n'.repeat(400)}`,
      'public/spell.mjs': `// include: shell.js\n// The Module object: its interface.\n${'var a = 1;\n'.repeat(400)}`,
      'public/tiny.min.js': 'a.save(b);',
    };
    const result = scan({
      ...manifest,
      'src/hive.ts': hive,
      ...made,
      'src/logo.js': `export const logo = 'data:${'A'.repeat(2_000)}';\n${'// wax\n'.repeat(40)}`,
    });
    expect(result.skipped.map(({ file, reason }) => `${file} ${reason}`).sort()).toEqual(
      Object.keys(made)
        .map((file) => `${file} built`)
        .sort(),
    );
    expect(handlers(result)).toContain('Hive.seal');
    expect(result.unresolved).toEqual([]);
  });

  it('lists a file of 5 MB and passes it over', () => {
    const result = scan({
      ...manifest,
      'src/hive.ts': hive,
      'src/data.js': `module.exports = [${'"nectar",'.repeat(600_000)}];`,
    });
    expect(result.skipped).toMatchObject([{ file: 'src/data.js', reason: 'too-large' }]);
    expect(handlers(result)).toEqual(['Hive.seal']);
  });

  it.each([
    ['parentheses', `export const deep = ${'('.repeat(10_000)}1${')'.repeat(10_000)};`],
    ['calls', `export const deep = (f: (x: number) => number) => ${'f('.repeat(2_000)}1${')'.repeat(2_000)};`],
    ['chained calls', `export const deep = (f: any) => f${'.then(() => 1)'.repeat(2_000)};`],
    ['blocks', `export function deep() { ${'{'.repeat(5_000)}${'}'.repeat(5_000)} }`],
    ['functions', `export const deep = ${'() => '.repeat(3_000)}1;`],
    ['concatenations', `export const deep = 'a'${" + 'b'".repeat(20_000)};`],
    ['else-ifs', `export function deep(x: number) { ${'if (x) { x -= 1; } else '.repeat(3_000)}{ x += 1; } }`],
    ['objects', `export const deep = ${'{ a: '.repeat(4_000)}1${' }'.repeat(4_000)};`],
    ['types', `export type Deep = ${'Array<'.repeat(4_000)}string${'>'.repeat(4_000)};`],
  ])('survives deeply nested %s', (_what, source) => {
    const result = scan({ ...manifest, 'src/hive.ts': hive, 'src/deep.ts': source });
    expect(result.skipped.every(({ file }) => file === 'src/deep.ts')).toBe(true);
    expect(handlers(result)).toEqual(['Hive.seal']);
  });

  it('reads a file with a byte order mark, and an empty one', () => {
    const result = scan({
      ...manifest,
      'src/hive.ts': `\uFEFF${hive}`,
      'src/empty.ts': '',
      'src/blank.ts': '\n\n',
      'src/comment.ts': '// nothing',
    });
    expect(result.skipped).toEqual([]);
    expect(result.findings).toMatchObject([{ handler: { name: 'Hive.seal', line: 7 }, publish: { line: 9 } }]);
  });
});

describe('projects of an odd shape', () => {
  it('needs neither a tsconfig nor a package.json', () => {
    expect(handlers(scan({ 'src/hive.ts': hive }))).toEqual(['Hive.seal']);
  });

  it('passes over a tsconfig and a package.json that can not be read', () => {
    expect(handlers(scan({ 'package.json': '{ "name": ', 'tsconfig.json': '{{{', 'src/hive.ts': hive }))).toEqual([
      'Hive.seal',
    ]);
  });

  it('has nothing to say of a project without files', () => {
    expect(scan({})).toMatchObject({ findings: [], safe: [], unresolved: [], skipped: [] });
  });

  it('ends a tsconfig that extends itself', () => {
    expect(
      handlers(scan({ ...manifest, 'tsconfig.json': '{ "extends": "./tsconfig.json" }', 'src/hive.ts': hive })),
    ).toEqual(['Hive.seal']);
  });

  it('follows a walk down a tree of data without asking about its depth', () => {
    const walk = `import type { Channel } from 'amqplib';
export function tell(channel: Channel, comb: Record<string, any>, path = 'comb'): void {
  channel.publish('bees', path, Buffer.from(''));
  for (const [name, part] of Object.entries(comb)) tell(channel, part, \`\${path}.\${name}\`);
}`;
    const seal = hive
      .replace("this.channel.publish('bees', 'comb.sealed', Buffer.from(id));", 'tell(this.channel, { id });')
      .replace('import', "import { tell } from './walk';\nimport");
    const result = scan({ ...manifest, 'src/hive.ts': seal, 'src/walk.ts': walk });
    expect(handlers(result)).toContain('Hive.seal');
    expect(result.unresolved).toEqual([]);
  });

  it('finds a handler behind an entry that calls more than is followed', () => {
    skipRerun();
    const parts = lines(
      400,
      (index) => `export function part${index}(x: any): void {\n${'  x.step();\n'.repeat(120)}}`,
    );
    const start = `import { Hive } from './hive';\nimport * as parts from './parts';\nexport async function start(hive: Hive, x: any): Promise<void> {\n${lines(400, (index) => `  parts.part${index}(x);`)}\n  await hive.seal('1');\n  weigh(x);\n}\nfunction weigh(x: any): number {\n  return x.weight;\n}\n`;
    const result = scan({ ...manifest, 'src/hive.ts': hive, 'src/parts.ts': parts, 'src/start.ts': start });
    expect(handlers(result)).toEqual(['Hive.seal']);
    const asked = result.unresolved.map(({ text }) => text);
    expect(asked).not.toContain('Hive.seal');
    expect(asked).not.toContain('weigh');
  });

  it('finds a handler behind an entry with more paths than are walked', () => {
    const writes = `import { Hive } from './hive';\nexport async function fill(combs: any, hive: Hive): Promise<void> {\n${'  await hive.note(combs);\n'.repeat(200)}}`;
    const noting = hive.replace(
      'async seal',
      'async note(comb: { id: string }): Promise<void> {\n    await this.combs.save(comb);\n  }\n\n  async seal',
    );
    const start = `import { fill } from './fill';\nimport { Hive } from './hive';\nexport async function start(hive: Hive, x: any): Promise<void> {\n${'  await fill(x, hive);\n'.repeat(1_500)}  await hive.seal('1');\n}\n`;
    expect(
      handlers(scan({ ...manifest, 'src/hive.ts': noting, 'src/fill.ts': writes, 'src/start.ts': start })),
    ).toContain('Hive.seal');
  });

  it('does not follow what the subscribers of an event only write', () => {
    const cells = lines(
      14,
      (index) =>
        `  events.on('cell ${index}', async () => {\n    await combs.save({ id: '${index}' });\n${`    events.emit('cell ${index + 1}');\n`.repeat(3)}  });`,
    );
    const queen = `import { EventEmitter } from 'node:events';\nimport { Repository } from 'typeorm';\nimport { Hive } from './hive';\nconst events = new EventEmitter();\nexport function listen(combs: Repository<{ id: string }>): void {\n${cells}\n}\nexport async function start(hive: Hive): Promise<void> {\n  events.emit('cell 0');\n  await hive.seal('1');\n}\n`;
    const result = scan({ ...manifest, 'src/hive.ts': hive, 'src/queen.ts': queen });
    expect(handlers(result)).toContain('Hive.seal');
    expect(result.unresolved).toEqual([]);
  });

  it('is not held up by a map that thousands of calls fill', () => {
    skipRerun();
    const projectOf = (size: number) => ({
      ...manifest,
      'src/hive.ts': hive,
      'src/cells.ts': `export const cells = new Map<string, object>();\n${lines(size, (index) => `cells.set('cell ${index}', { row: ${index}, of: { side: ${index}, wax: [${index}] } });`)}`,
    });
    expect(handlers(scan(projectOf(15_000)))).toEqual(['Hive.seal']);
    expect(growthOfWork(projectOf, 300)).toBeLessThan(1.1);
  });

  it('is not held up by a list that is doubled again and again', () => {
    const projectOf = (size: number) => ({
      ...manifest,
      'src/hive.ts': hive,
      'src/start.ts': `import { Hive } from './hive';\nexport async function start(hive: Hive): Promise<void> {\n  const cells0 = [{ row: 1 }];\n${lines(size, (index) => `  const cells${index + 1} = cells${index}.concat(cells${index});`)}\n  await hive.seal(String(cells${size}));\n}\n`,
    });
    expect(growthOfWork(projectOf, 7)).toBeLessThan(5 / 3);
    expect(handlers(scan(projectOf(40)))).toContain('Hive.seal');
  });

  it('follows functions that call each other with one callback', () => {
    const rings = lines(
      12,
      (index) =>
        `export function ring${index}(x: any, seen: (x: any) => void): void {\n${[1, 2, 3, 5, 8].map((step) => `  ring${(index + step) % 12}(x.of${step}, seen);`).join('\n')}\n}`,
    );
    const start = `import { Hive } from './hive';\nimport { ring0 } from './rings';\nexport async function start(hive: Hive, x: any): Promise<void> {\n  const all: any[] = [];\n  ring0(x, (each) => all.push(each));\n  await hive.seal('1');\n}\n`;
    const result = scan({ ...manifest, 'src/hive.ts': hive, 'src/rings.ts': rings, 'src/start.ts': start });
    expect(handlers(result)).toEqual(['Hive.seal']);
    expect(result.unresolved).toEqual([]);
  });

  it('ends cycles of imports and of re-exports', () => {
    const result = scan({
      ...manifest,
      'src/a.ts': "export * from './b';\nexport { Hive } from './hive';\n",
      'src/b.ts': "export * from './a';\nexport { Nothing } from './a';\n",
      'src/hive.ts': `import { Keeper } from './keeper';\n${hive}\nexport const keeper = () => new Keeper();\n`,
      'src/keeper.ts':
        "import { Hive } from './b';\nexport class Keeper {\n  constructor(private readonly hive: Hive) {}\n  async close() {\n    await this.hive.seal('c');\n  }\n}\n",
    });
    expect(result.findings).toMatchObject([{ handler: { name: 'Hive.seal' } }]);
  });

  it('ends classes that extend themselves or each other', () => {
    const result = scan({
      ...manifest,
      'src/hive.ts': hive,
      'src/loop.ts':
        'export class A extends B { go() { this.x.y(); } }\nexport class B extends A {}\nexport class C extends C {}\ninterface I extends J {}\ninterface J extends I {}\nexport class D implements I {}\n',
    });
    expect(handlers(result)).toEqual(['Hive.seal']);
  });
});

describe('programs that are hard to follow', () => {
  it('follows a cycle of 1,000 functions', () => {
    const cycle = lines(
      1_000,
      (i) =>
        `export async function step${i}(hive: Hive): Promise<void> { ${i === 500 ? 'await hive.seal(String(1)); ' : ''}await step${(i + 1) % 1_000}(hive); }`,
    );
    expect(
      handlers(
        scan({ ...manifest, 'src/hive.ts': hive, 'src/cycle.ts': `import { Hive } from './hive';\n${cycle}\n` }),
      ),
    ).toEqual(['Hive.seal']);
  });

  it('follows calls that branch at every step', () => {
    // There are over three billion paths through twenty steps.
    const steps = isLong() ? 40 : 20;
    const tree = lines(
      steps,
      (i) =>
        `  async go${i}(x: number): Promise<void> { if (x > ${i}) await this.go${i + 1}(x); else await this.go${i + 1}(x - 1); await this.go${i + 1}(0); }`,
    );
    const source = `import { Hive } from './hive';\nexport class Tree {\n  constructor(private readonly hive: Hive) {}\n${tree}\n  async go${steps}(_x: number): Promise<void> { await this.hive.seal('z'); }\n}\n`;
    expect(handlers(scan({ ...manifest, 'src/hive.ts': hive, 'src/tree.ts': source }))).toContain('Hive.seal');
  });

  it('follows calls that branch at every step and each put something into a list', () => {
    const tree = lines(40, (i) => `  go${i}(x: number): void { this.go${i + 1}(x); this.go${i + 1}(x); }`);
    const source = `import { Hive } from './hive';\nexport class Tree {\n  private readonly ids: string[] = [];\n  constructor(private readonly hive: Hive) {}\n${tree}\n  go40(_x: number): void { this.ids.push('z'); }\n  async end(): Promise<void> { this.go0(1); for (const id of this.ids) await this.hive.seal(id); }\n}\n`;
    expect(handlers(scan({ ...manifest, 'src/hive.ts': hive, 'src/tree.ts': source }))).toContain('Hive.seal');
  });

  it('gives up on functions that all call each other with something new', () => {
    const count = isLong() ? 150 : 50;
    const all = lines(
      count,
      (i) =>
        `export function f${i}(hive: Hive, x: unknown): unknown { return [${Array.from({ length: 12 }, (_, k) => `f${(i * 7 + k * 13 + 1) % count}(hive, { x, at: ${i} })`).join(', ')}]; }`,
    );
    expect(
      handlers(scan({ ...manifest, 'src/hive.ts': hive, 'src/all.ts': `import { Hive } from './hive';\n${all}\n` })),
    ).toEqual(['Hive.seal']);
  });

  it('follows closures handed down that branch at every step', () => {
    const chain = lines(
      30,
      (i) =>
        `export const wrap${i} = (work: () => Promise<void>) => wrap${i + 1}(async () => { await work(); await work(); });`,
    );
    const source = `import { Hive } from './hive';\n${chain}\nexport const wrap30 = async (work: () => Promise<void>) => { await work(); };\nexport const start = (hive: Hive) => wrap0(() => hive.seal('z'));\n`;
    expect(handlers(scan({ ...manifest, 'src/hive.ts': hive, 'src/wrap.ts': source }))).toContain('Hive.seal');
  });

  it('looks at an interface with 200 implementations', () => {
    const classes = lines(
      200,
      (i) =>
        `export class Bee${i} implements Bee { constructor(private readonly hive: Hive) {} async work(): Promise<void> { await this.hive.seal('${i}'); } }`,
    );
    const source = `import { Hive } from './hive';\nexport interface Bee { work(): Promise<void> }\n${classes}\nexport class Queen { constructor(private readonly bees: Bee) {} async rule(): Promise<void> { await this.bees.work(); } }\n`;
    expect(handlers(scan({ ...manifest, 'src/hive.ts': hive, 'src/bees.ts': source }))).toEqual(['Hive.seal']);
  });

  it.each([
    [12, ['rule'], []],
    [200, [], ['work(…)']],
  ])('follows the last of %i implementations, or says that it does not', (count, found, unresolved) => {
    const idle = lines(
      count - 1,
      (i) => `export class Drone${i} implements Bee { async work() {} async rest() { return ${i}; } }`,
    );
    const source = `import type { Channel } from 'amqplib';\nimport { Repository } from 'typeorm';\nexport interface Bee { work(): Promise<void>; rest(): Promise<number> }\n${idle}
export class Scout implements Bee { constructor(private readonly channel: Channel) {} async work() { this.channel.publish('bees', 'meadow.found', Buffer.from('')); } }
export async function rule(combs: Repository<object>, bee: Bee) { await combs.save({}); await bee.rest(); await bee.work(); }\n`;
    const result = scan({ ...manifest, 'src/bees.ts': source });
    expect(handlers(result)).toEqual(found);
    expect(result.unresolved.map(({ text }) => text)).toEqual(unresolved);
  });

  it('ends values that contain themselves', () => {
    const source =
      "import { Hive } from './hive';\nexport async function knot(hive: Hive, items: unknown[]) {\n  const all = [];\n  const box = { all };\n  all.push(box, all);\n  box.self = box;\n  for (const one of all) await tie(hive, one, all, box);\n}\nasync function tie(hive: Hive, ...rest: unknown[]) {\n  await hive.seal(String(rest));\n}\n";
    expect(
      handlers(
        scan({ ...manifest, 'src/hive.ts': hive, 'src/knot.js': source.replace(/: [A-Za-z[\]]+(?=[,)])/g, '') }),
      ),
    ).toEqual(['Hive.seal']);
  });

  it('follows a function with 3,000 statements of effects', () => {
    const source = `import { Hive } from './hive';\nexport async function long(hive: Hive) {\n${lines(3_000, (i) => `  await hive.seal('${i}');`)}\n}\n`;
    expect(handlers(scan({ ...manifest, 'src/hive.ts': hive, 'src/long.ts': source }))).toContain('Hive.seal');
  });
});

it('takes methods that every object has for what they are', () => {
  const source = `import knex from 'knex';
import type { Channel } from 'amqplib';

const db = knex({ client: 'pg' });

export async function smoke(channel: Channel, id: string): Promise<void> {
  console.log(db('hives').where({ id }).toString(), db('hives').valueOf(), db('hives').hasOwnProperty('id'));
  await db('hives').where({ id }).update({ calm: true });
  channel.publish('bees', 'hive.smoked', Buffer.from(id));
}
`;
  expect(handlers(scan({ ...manifest, 'src/smoke.ts': source }))).toEqual(['smoke']);
});
