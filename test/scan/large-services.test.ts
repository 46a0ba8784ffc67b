import { expect, it } from 'vitest';
import { analyse } from '../../src/analysis/analyse.js';
import { defaultConfig } from '../../src/workspace/config.js';
import { memoryWorkspace } from '../../src/workspace/workspace.js';

const lines = (count: number, line: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => line(index)).join('\n');

function scan(source: string) {
  const head = `import { Queue } from 'bullmq';\nimport { Pool } from 'pg';\nconst pool = new Pool(), jobs = new Queue('jobs');\n`;
  const manifest = JSON.stringify({ dependencies: { bullmq: '*', pg: '*' } });
  return analyse(memoryWorkspace({ 'package.json': manifest, 'src/app.ts': head + source }), defaultConfig).result;
}

/** A function of so many steps, which does nothing. */
const chores = (name: string, steps: number): string =>
  `function ${name}(given) { ${lines(steps, (index) => `const copy${index} = given;`)} }`;

it('follows all handlers of a factory, although each calls the same costly closure', () => {
  const count = 900;
  const { findings, unresolved } = scan(`
    export function makeService() {
      ${chores('mayEnter', 3000)}
      return {
        ${lines(count, (index) => `async stock${index}(user) { mayEnter(user); await save(); await jobs.add('stocked${index}', {}); },`)}
      };
    }
    async function save() { await pool.query('INSERT INTO shelves DEFAULT VALUES'); }`);
  expect([findings.length, unresolved]).toEqual([count, []]);
});

it('follows all handlers, although each gives other data to a costly function', () => {
  const count = 900;
  const { findings, unresolved } = scan(`
    ${chores('validate', 3000)}
    async function save() { await pool.query('INSERT INTO shelves DEFAULT VALUES'); }
    ${lines(count, (index) => `export async function stock${index}() { validate({ kind: 'k${index}' }); await save(); await jobs.add('stocked', {}); }`)}`);
  expect([findings.length, unresolved]).toEqual([count, []]);
});

it('sees the write of a costly helper that has only read so far', () => {
  const { findings } = scan(`
    ${chores('note', 50)}
    async function run(sql) { note(sql); await pool.query(sql); }
    ${lines(20, (index) => `export async function read${index}() { await run('SELECT ${index} FROM shelves'); }`)}
    export async function stock() { await run('INSERT INTO shelves DEFAULT VALUES'); await jobs.add('stocked', {}); }`);
  expect(findings.map(({ handler }) => handler.name)).toEqual(['stock']);
});

it('gives a costly helper no effect that its arguments rule out', () => {
  const { findings } = scan(`
    ${chores('note', 50)}
    async function act(kind, label) { note(label); if (kind === 'save') await pool.query('INSERT INTO shelves DEFAULT VALUES'); }
    ${lines(20, (index) => `export async function look${index}() { await act('look', 'l${index}'); await jobs.add('looked', {}); }`)}
    export async function stock() { await act('save', 's'); await jobs.add('stocked', {}); }`);
  expect(findings.map(({ handler }) => handler.name)).toEqual(['stock']);
});

it('keeps the names that a costly helper gives its queues and workers', () => {
  const { findings, subscribers } = scan(`
    import { Worker } from 'bullmq';
    ${chores('note', 50)}
    function open(name) { note(name); return new Queue(name); }
    function listen(name) { note(name); new Worker(name, async () => {}); }
    ${lines(12, (index) => `const queue${index} = open('q${index}'); listen('q${index}');`)}
    export async function stock() { await pool.query('INSERT INTO shelves DEFAULT VALUES'); await queue11.add('stocked', {}); }`);
  expect(findings.map(({ publish }) => publish.destination)).toEqual(['q11']);
  expect(subscribers.map(({ destination }) => destination)).not.toContain(null);
});

it('follows a large handler again for a caller that has just written, however deep that lies', () => {
  const callers = lines(
    3,
    (index) => `async function first${index}(db, crate) { await second${index}(db, crate); }
    async function second${index}(db, crate) { await third${index}(db, crate); }
    async function third${index}(db, crate) { await fourth${index}(db, crate); }
    async function fourth${index}(db, crate) {
      await db.query('INSERT INTO crates VALUES ($1)', [crate]);
      await ship(crate);
    }`,
  );
  const { findings } = scan(`
    async function ship(crate) {
      ${lines(400, (index) => `if (crate.isOdd${index}) throw new Error('odd');`)}
      ${lines(400, (index) => `if (crate.isHeavy${index}) throw new Error('heavy');`)}
      if (crate.isNew) await pool.query('INSERT INTO shipments DEFAULT VALUES');
      await jobs.add('shipped', crate);
    }
    ${callers}
    export async function start(kind, crate) {
      ${lines(3, (index) => `if (kind === ${index}) return await first${index}(pool, crate);`)}
    }`);
  expect(findings.map(({ handler }) => handler.name).sort()).toEqual(['fourth0', 'fourth1', 'fourth2', 'ship']);
});
