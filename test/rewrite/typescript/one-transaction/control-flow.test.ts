import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { callbackify } from 'node:util';
import { runInNewContext } from 'node:vm';
import ts from 'typescript';
import { describe, expect, test } from 'vitest';
import { outboxify } from '../../../cli/in-process.js';
import { unusedTarball } from '../../../cli/tarball.js';
import { copyOfProject, temporaryProject } from '../../../project.js';
import { hostFor } from '../../../outbox-code/problems.js';
import { readTree } from '../../../codemods/harness.js';

const head = `import { callbackify } from 'node:util';
import { Worker } from 'bullmq';
import { db } from './db';
import { announce, done, later } from './events';

interface Loan {
  id: number;
  kind: string;
  dueAt: Date | null;
  card?: { owner: string };
}
`;

/** What the compiler sees in place of the other modules. */
const declarations = `declare module 'bullmq' { export class Worker { constructor(name: string, work: (job: any) => unknown); } }
declare function db(table: string): { insert(row: object): Promise<{ id: number; note?: string } | undefined> };
declare function announce(body: object): Promise<void>;
declare function done(id: number): { id: number };
declare function later(id: number): Promise<{ id: number }>;
declare function withOutbox<T>(options: object, work: () => Promise<T>): Promise<T>;
declare function dualPublish<T>(route: object, work: () => Promise<T>): Promise<T>;
declare function dualPublish<T>(route: object, options: object, work: () => Promise<T>): Promise<T>;
declare function callbackify<A, R>(work: (input: A) => Promise<R>): (input: A, done: (error: Error | null, result: R) => void) => void;
declare const loansRoute: object;
declare const console: { error(error: unknown): void };
declare function fetch(url: string): Promise<unknown>;`;

async function setUp() {
  const cwd = temporaryProject({
    ...unusedTarball,
    'package.json': JSON.stringify({ name: 'loans', dependencies: { knex: '3', pg: '8', kafkajs: '2', bullmq: '5' } }),
    'tsconfig.json': '{ "compilerOptions": { "strict": true } }',
    'src/db.ts': "import knex from 'knex';\nexport const db = knex({ client: 'pg' });\n",
    'src/events.ts': `import { Kafka } from 'kafkajs';
const producer = new Kafka({ brokers: [] }).producer();
export async function announce(body: object) {
  await producer.send({ topic: 'loans', messages: [{ value: JSON.stringify(body) }] });
}
export const done = (id: number) => ({ id });
export async function later(id: number) {
  return { id };
}
`,
    'src/loans.ts': head,
  });
  for (const command of ['init --runtime package', 'migration outbox --form captured --write'])
    await outboxify(command.split(' '), { cwd });
  return cwd;
}

let original: Promise<string>;

async function service(source: string) {
  const cwd = copyOfProject(await (original ??= setUp()));
  writeFileSync(path.join(cwd, 'src/loans.ts'), `${head}\n${source}\n`);
  const run = async (...args: string[]) => JSON.parse((await outboxify([...args, '--format', 'json'], { cwd })).stdout);
  const rewrite = (...more: string[]) => run('rewrite', 'lend', '--to', 'dual-publish', '--write', ...more);
  return { cwd, run, rewrite, read: () => readFileSync(path.join(cwd, 'src/loans.ts'), 'utf8') };
}

const withoutImports = (text: string): string => text.replace(/^import .*\n/gm, '');

function typeErrors(text: string): string[] {
  const files: Record<string, string> = { 'loans.ts': withoutImports(text), 'globals.d.ts': declarations };
  const options = { strict: true, allowUnreachableCode: false, noImplicitReturns: true, types: [] };
  const host = hostFor(options);
  const { getSourceFile } = host;
  host.getSourceFile = (file, how) =>
    file in files ? ts.createSourceFile(file, files[file], how) : getSourceFile(file, how);
  const program = ts.createProgram(Object.keys(files), { ...options, lib: ['lib.es2015.d.ts'] }, host);
  return ts
    .getPreEmitDiagnostics(program, program.getSourceFile('loans.ts'))
    .map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, ' '));
}

/** Runs `lend`, and returns what it did. A loan with an even id is not inserted. */
async function trace(text: string, input: unknown): Promise<string[]> {
  const log: string[] = [];
  const exports: Record<string, (input: unknown, callback: unknown) => Promise<unknown> | undefined> = {};
  const insert = async ({ id }: { id: number }) => (log.push(`write ${id}`), id % 2 === 0 ? undefined : { id });
  const scope = async (...args) => {
    log.push('(');
    const result = await args.at(-1)();
    log.push(')');
    return result;
  };
  runInNewContext(ts.transpile(withoutImports(text), { target: 99, module: ts.ModuleKind.CommonJS }), {
    exports,
    loansRoute: {},
    callbackify,
    db: () => ({ insert }),
    announce: async ({ id }: { id: number }) => void log.push(`publish ${id}`),
    fetch: async (url: string) => void log.push(url),
    done: (id: number) => ({ id }),
    later: (id: number) => Promise.reject(new Error(`late ${id}`)),
    console: { error: () => log.push('caught') },
    withOutbox: scope,
    dualPublish: scope,
  });
  const result = await new Promise((resolve, reject) => {
    const callback = (error: unknown, value: unknown) => (log.push('callback'), error ? reject(error) : resolve(value));
    exports['lend']?.(input, callback)?.then(resolve, reject);
  }).then(JSON.stringify, String);
  return [...log, `result ${String(result)}`];
}

const loans = (...ids: number[]) => ids.map((id) => ({ id, kind: 'book' }));
const write = "const row = await db('loans').insert(loan);";
const publish = 'await announce({ id: row.id });';
const inLoop = (body: string, type = '', rest = '') =>
  `export async function lend(loans: Loan[])${type} {\nfor (const loan of loans) {\n${body}\n}\n${rest}\n}`;
const forOne = (body: string, type = '') => `export async function lend([loan]: Loan[])${type} {\n${body}\n}`;

describe('a span that can be left early', () => {
  test.each([
    ['continue', inLoop(`${write}\nif (!row) continue;\n${publish}`), '( write 2 ) ( write 3 publish 3 )'],
    [
      'continue before more code',
      inLoop(`${write}\nif (!row) continue;\n${publish}\nawait fetch('/' + row.id);`),
      '( write 2 ) ( write 3 publish 3 ) /3',
    ],
    [
      'a return after the publish that skips another write',
      forOne(`${write}\nif (row) {\n${publish}\nreturn;\n}\nawait db('waits').insert(loan);`),
      '( write 2 ) write 2',
    ],
    ['break', inLoop(`${write}\nif (!row) break;\n${publish}`), '( write 2 )'],
    [
      'a labelled continue',
      inLoop(
        `pass: for (const day of [1, 2]) {\n${write}\nif (!row) continue pass;\nif (day > 1) break;\n${publish}\n}`,
      ),
      '( write 2 ) ( write 2 ) ( write 3 publish 3 ) ( write 3 )',
    ],
    [
      'break in a switch',
      forOne(
        `switch (loan.kind) {\ncase 'book':\n${write}\nif (!row) break;\n${publish}\ndefault:\nawait fetch('/');\n}`,
      ),
      '( write 2 )',
    ],
    [
      'returns in a loop',
      inLoop(
        `${write}\nif (loan.id > 8) return null;\nif (!row) return { state: 'taken', id: loan.id };\n${publish}`,
        ": Promise<{ state: 'taken'; id: number } | null>",
        'return null;',
      ),
      '( write 2 )',
    ],
    [
      'continue and a last return',
      inLoop(`${write}\nif (!row) continue;\nreturn announce({ id: row.id });`, ': Promise<void>'),
      '( write 2 ) ( write 3 publish 3 )',
    ],
    [
      'a counter',
      `export async function lend(loans: Loan[]) {\nlet count = 0;\nfor (const loan of loans) {\n${write}\nif (!row) continue;\ncount += 1;\n${publish}\n}\nreturn count;\n}`,
      '( write 2 ) ( write 3 publish 3 )',
    ],
    [
      'a return before a remote call',
      forOne(`${write}\nif (!row) return false;\n${publish}\nawait fetch('/');\nreturn true;`),
      '( write 2 )',
    ],
    [
      'plain helpers in a try',
      forOne(
        `try {\n${write}\nif (!row) return done(0);\n${publish}\nreturn done(row.id);\n} catch (error) {\nthrow error;\n}`,
      ),
      '( write 2 )',
    ],
    [
      'an async helper after it, in a try',
      forOne(
        `try {\n${write}\nif (!row) return done(0);\n${publish}\nreturn later(row.id);\n} catch (error) {\nconsole.error(error);\nthrow error;\n}`,
      ),
      '( write 2 )',
    ],
  ])('%s', async (_, source, expected) => {
    const { cwd, run, rewrite, read } = await service(source);
    const [before, tree] = [read(), readTree(path.join(cwd, 'src'))];
    expect(await rewrite()).toMatchObject({ outcome: 'written' });
    expect(typeErrors(read())).toEqual([]);
    expect((await trace(read(), loans(2, 3))).slice(0, -1).join(' ')).toBe(expected);
    for (const input of [loans(2, 3), loans(3, 2), loans(9, 1)])
      expect((await trace(read(), input)).filter((each) => !/^[()]$/.test(each))).toEqual(await trace(before, input));
    await run('rewrite', 'lend', '--to', 'outbox-only', '--force', 'test', '--write');
    expect((await run('scan')).findings).toEqual([]);
    for (const _stage of ['outbox-only', 'dual-publish']) await run('rewrite', 'lend', '--undo', '--write');
    expect(readTree(path.join(cwd, 'src'))).toEqual(tree);
  });

  test("asks before a 'catch' gets the error of a returned promise", async () => {
    const { rewrite, read } = await service(
      forOne(
        `try {\n${write}\nif (!row) return later(0);\n${publish}\n} catch (error) {\nconsole.error(error);\n}\nreturn null;`,
      ),
    );
    expect((await rewrite()).questions).toMatchObject([{ id: 'return:src/loans.ts:lend:later' }]);
    await rewrite('--answer', 'return:src/loans.ts:lend:later=await');
    expect(typeErrors(read())).toEqual([]);
    expect(await trace(read(), loans(2))).toEqual(['(', 'write 2', 'caught', 'result null']);
  });

  test("a subscriber's scope takes in what its exits skip", async () => {
    const { run, read } = await service(`new Worker('loans', async function lend(job) {
const loan = job.data;
switch (loan.kind) {
case 'book':
${write}
if (!row) break;
await db('log').insert(row);
}
});`);
    await run('migration', 'inbox', '--write');
    expect(await run('inbox', '--transaction', 'lend', '--write')).toMatchObject({ outcome: 'written' });
    expect(read()).toMatch(/withInbox\([^}]*\}.*\n\s*switch/);
  });
});

const plainWrite = "await db('loans').insert(loan);";

test.each([
  ['an assignment', `loan.dueAt = new Date();\n${plainWrite}\nawait announce({ at: loan.dueAt.getTime() });`],
  [
    'an assignment, for an argument',
    `loan.dueAt ??= new Date();\n${plainWrite}\nawait announce(new Date(loan.dueAt));`,
  ],
  [
    'a guard in the span, for later code',
    `${plainWrite}\nif (!loan.card) return '';\nawait announce(loan);\nawait fetch('/');\nreturn loan.card.owner;`,
  ],
  [
    '@ts-expect-error',
    `// @ts-expect-error: the column is new\nawait db('loans').insert(loan.extra);\nawait announce(loan);`,
  ],
])('what the compiler knows from %s is kept', async (_, body) => {
  const { rewrite, read } = await service(forOne(body));
  const { questions = [] } = await rewrite();
  if (questions.length > 0) await rewrite('--answer', `${questions[0].id}=inside`);
  expect(read()).toContain('dualPublish(');
  expect(typeErrors(read())).toEqual([]);
});

test('a function that returns a chain of promises need not be async', async () => {
  const { rewrite, read } = await service(`export function lend([loan]: Loan[]) {
const saved = db('loans').insert(loan).then(() => loan.id);
return saved.then((id) => announce({ id }));
}`);
  expect(await rewrite()).toMatchObject({ outcome: 'written' });
  expect(typeErrors(read())).toEqual([]);
  expect((await trace(read(), loans(1))).join(' ')).toBe('( write 1 publish 1 ) result undefined');
});

describe('a function with a callback', () => {
  const signature = 'export function lend([loan]: Loan[], callback: (error: Error | null, id?: number) => void)';
  const inCallbackStyle = (rest: string) => `const save = callbackify(async (loan: Loan) => {
${write}
return row;
});
${signature} {
save(loan, (error, row) => {
if (error) return callback(error);
${rest}
});
}`;

  test.each([
    [
      'a chain of promises',
      `${signature} {\ndb('loans').insert(loan).then(() => announce(loan)).then(() => callback(null, 1)).catch(callback);\n}`,
    ],
    ['callback style', inCallbackStyle('if (!row) return callback(null);\nannounce(row);\ncallback(null, row.id);')],
  ])('calls it after the scope: %s', async (_, source) => {
    const { cwd, run, rewrite, read } = await service(source);
    const tree = readTree(path.join(cwd, 'src'));
    expect(await rewrite()).toMatchObject({ outcome: 'written' });
    expect(typeErrors(read())).toEqual([]);
    expect((await trace(read(), loans(1))).join(' ')).toBe('( write 1 publish 1 ) callback result 1');
    await run('rewrite', 'lend', '--to', 'outbox-only', '--force', 'test', '--write');
    expect((await run('scan')).findings).toEqual([]);
    for (const _stage of ['outbox-only', 'dual-publish']) await run('rewrite', 'lend', '--undo', '--write');
    expect(readTree(path.join(cwd, 'src'))).toEqual(tree);
  });

  test('undoes the write after its own error, if that is the answer', async () => {
    const { rewrite, read } = await service(
      inCallbackStyle("if (!row) return callback(new Error('taken'));\nannounce(row);\ncallback(null);"),
    );
    expect(await rewrite('--answer', 'throw:src/loans.ts:lend=roll-back')).toMatchObject({ reasons: [] });
    expect((await trace(read(), loans(2))).join(' ')).toBe('( write 2 callback result Error: taken');
  });

  test('is refused if nothing handles an error of its chain', async () => {
    const { rewrite } = await service(
      `${signature} {\ndb('loans').insert(loan).then(() => announce(loan), callback);\n}`,
    );
    expect((await rewrite()).reasons).toContainEqual(expect.objectContaining({ code: 'not-async' }));
  });

  test.each([
    ['does not call it on every path', 'if (!row) return;\nannounce(row);\ncallback(null);'],
    ['goes on after it', 'callback(null);\nannounce(loan);'],
    ['passes it on', 'announce(loan);\nsetTimeout(callback, 1);'],
  ])('is refused if it %s', async (_, rest) => {
    const { rewrite } = await service(inCallbackStyle(rest));
    expect((await rewrite()).reasons).toContainEqual(expect.objectContaining({ code: 'not-async' }));
  });
});

test.each([
  [
    'an argument',
    "await db('loans').insert(loan).onConflict('id').merge({ n: db.raw('loans.n + ?', [1]) });",
    'all-writes',
  ],
  ['a variable', "const at = db.raw('loans.n + ?', [1]);\nawait db('loans').insert({ at });", 'all-writes'],
  ['nothing', "await db('loans').insert({});\nkeep.push(db.raw('update loans set n = ?', [1]));", 'last-write'],
])("Knex's raw SQL as %s of a query", async (_, body, protection) => {
  const { rewrite } = await service(`const keep: unknown[] = [];\n${forOne(`${body}\nawait announce(loan);`)}`);
  const { outcome, patch } = await rewrite();
  expect([outcome, /protection: '(.*?)'/.exec(patch)?.[1] ?? 'all-writes']).toEqual(['written', protection]);
});
