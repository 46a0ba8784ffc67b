import { expect, it } from 'vitest';
import { project } from './publish-kit.js';

// Each shape that looks like a gap and is none stands beside one that looks the same and is.

/** The source of each handler's body, with the weakest protection of its messages. */
type Handlers = Readonly<Record<string, readonly [body: string, protection: string]>>;

const add = "await queue.add('lent', { id });";
const save = "await db('loans').insert({ id });";
const onKnex = "import knex from 'knex';\nexport const db = knex({ client: 'pg' });";

async function createLibrary(head: string, handlers: Handlers, packages: readonly string[] = ['knex'], files = {}) {
  const functions = Object.entries(handlers).map(
    ([name, [body]]) => `export async function ${name}(id: number, given?: any) {\n${body}\n}`,
  );
  const dependencies = Object.fromEntries(['pg', 'bullmq', 'typescript', ...packages].map((name) => [name, '*']));
  const queues = "import { Queue } from 'bullmq';\nconst queue = new Queue('loans');\nconst mail = new Queue('mail');";
  return project(
    {
      'package.json': JSON.stringify({ name: 'library', dependencies }),
      'tsconfig.json': '{ "compilerOptions": { "experimentalDecorators": true } }',
      'src/loans.ts': [queues, head, ...functions].join('\n'),
      ...files,
    },
    [],
  );
}

async function expectProtections(...args: Parameters<typeof createLibrary>) {
  const [, handlers] = args;
  const library = await createLibrary(...args);
  const { findings } = await library.run('scan');
  const weakest = (name: string): string | undefined => {
    const offers = findings.filter(({ handler, publish }) => handler.name === name && publish.transport === 'broker');
    const all = offers.map(({ rewrite }) => rewrite.protection ?? 'refused');
    return ['refused', 'gap', 'last-write', 'all-writes'].find((each) => all.includes(each));
  };
  expect(Object.fromEntries(Object.keys(handlers).map((name) => [name, weakest(name)]))).toEqual(
    Object.fromEntries(Object.entries(handlers).map(([name, [, protection]]) => [name, protection])),
  );
  return library;
}

it("takes a publisher's set-up on first use for no outside call", async () => {
  const open = "queues.set('loans', new Queue('loans', await loadSettings()));";
  const head = `${onKnex}
import { loadSettings, track } from 'settings';
const queues = new Map<string, Queue>();
let isReady = false;
let isBusy = false;
let isTracked = false;
let starting: Promise<void> | undefined;
async function init() { for (const row of await db('towns')) ${open} isReady = true; }
async function build() { ${open} }
async function ensure() { if (isReady) return; await build(); isReady = true; }
async function prepare() { await ensure(); }
function start() { starting ??= build(); return starting; }
async function announce() { await fetch('/', { method: 'POST' }); await init(); }`;
  const around = (setUp: string): string => `${save}\n${setUp}\nawait queues.get('loans')!.add('lent', { id });`;
  const handlers = {
    flag: [around('if (!isReady) await init();'), 'all-writes'],
    guardInHelper: [around('await prepare();'), 'all-writes'],
    keptPromise: [around('await start();'), 'all-writes'],
    keptInPlace: [around('if (starting === undefined) starting = build();\nawait starting;'), 'all-writes'],
    missingKey: [around(`if (!queues.has('loans')) ${open}`), 'all-writes'],
    always: [around('await init();'), 'gap'],
    neverSet: [around('if (!isReady) await build();'), 'gap'],
    ofRequest: [around('if (!given.isReady) { await build(); given.isReady = true; }'), 'gap'],
    lock: [around('if (!isBusy) { isBusy = true; await build(); isBusy = false; }'), 'gap'],
    noClient: [around('if (!isTracked) { await track(id); isTracked = true; }'), 'gap'],
    withRequest: [around('if (!isReady) await announce();'), 'gap'],
  } as const;
  await expectProtections(head, handlers, ['knex', 'settings']);
});

it('takes a call on a branch that excludes the publish for no gap, and commits only on that branch', async () => {
  const head = `${onKnex}
async function saveOrCleanUp(id: number) {
  try { ${save} } catch (error) { await fetch('/clean'); throw error; }
}
async function check(id: number) {
  if (!(await db('readers').first())) { await fetch('/alarm'); throw new Error('no reader'); }
}
async function route(id: number, given: any) {
  if (given) { await fetch('/route'); return; }
  ${add}
}
async function tellThenCall(id: number, given: any) {
  if (given) ${add}
  await fetch('/after');
}`;
  const { rewrite, read } = await expectProtections(head, {
    rethrown: [`await saveOrCleanUp(id);\n${add}`, 'all-writes'],
    thrown: [`${save}\nawait check(id);\n${add}`, 'all-writes'],
    routed: [`${save}\nawait route(id, given);`, 'all-writes'],
    calledAfter: [`${save}\nawait tellThenCall(id, given);`, 'all-writes'],
    skipped: [`for (const id of given) { ${save} if (id > 1) { await fetch('/'); continue; } ${add} }`, 'all-writes'],
    otherwise: [`for (const id of given) { ${save} if (id > 1) await fetch('/'); else ${add} }`, 'all-writes'],
    opposite: [`${save}\nif (given) await fetch('/');\nif (!given) ${add}`, 'all-writes'],
    otherValue: [`${save}\nif (given === 'a') await fetch('/');\nif (given === 'b') ${add}`, 'all-writes'],
    caught: [`${save}\ntry { await check(id); } catch {}\n${add}`, 'gap'],
    reassigned: [`${save}\nif (given) { await fetch('/'); given = null; }\nif (!given) ${add}`, 'gap'],
    ofField: [`${save}\nif (given.isNew) await fetch('/', given);\nif (!given.isNew) ${add}`, 'gap'],
    nextRound: [`${save}\nfor (const id of given) { if (id > 1) { await fetch('/'); continue; } ${add} }`, 'gap'],
  });
  await rewrite('routed');
  await rewrite('thrown');
  await rewrite('calledAfter');
  await rewrite('otherwise');
  expect(read('src/loans.ts').match(/(?<=commitSoFar\(.*\);\s+await fetch\(\s*')[^']+/g)).toEqual([
    '/alarm',
    '/route',
    '/after',
    '/',
  ]);
  expect(read('src/loans.ts')).toMatch(/if \(id > 1\) \{\s+await commitSoFar/);
});

it('takes a log line with a computed level for no outside call', async () => {
  const head = `${onKnex}
import log4js from 'log4js';
import { hooks, logger } from 'house';
const sink = log4js.getLogger();
const at = (level: string) => (entry: unknown) => { sink[level](entry); };
const lines = { info: at('info') };`;
  const around = (call: string): string => `${save}\n${call}\n${add}`;
  const handlers = {
    byName: [around("logger[given.level]('lent');"), 'all-writes'],
    ofChild: [around("logger.child({ id })[given ? 'warn' : 'info']('lent');"), 'all-writes'],
    byPackage: [around('lines.info(id);'), 'all-writes'],
    noLogger: [around("hooks[given.level]('lent');"), 'gap'],
  } as const;
  await expectProtections(head, handlers, ['knex', 'log4js', 'house']);
});

it('takes a listener that only publishes for no outside call', async () => {
  const head = `${onKnex}
import { EventEmitter2, OnEvent } from '@nestjs/event-emitter';
import { EventEmitter } from 'events';
const events = new EventEmitter2();
const plain = new EventEmitter();
export class Listeners {
  @OnEvent('sent') async send(id: number) { await mail.add('lent', { id }); }
  @OnEvent('read') async read(id: number) { await mail.add('lent', await db('loans').first()); }
  @OnEvent('caught') async guard(id: number) { try { await mail.add('lent', { id }); } catch (error) { console.error(error); } }
  @OnEvent('later', { async: true }) async later(id: number) { await mail.add('lent', { id }); }
  @OnEvent('told') async tell(id: number) { await fetch('/'); await mail.add('lent', { id }); }
}
plain.on('sent', (id) => { mail.add('lent', { id }).catch(console.error); });`;
  const before = (emit: string): string => `${save}\n${emit}\n${add}`;
  const after = (emit: string): string => `${save}\n${add}\n${emit}`;
  const handlers = {
    sent: [before("events.emit('sent', id);"), 'all-writes'],
    sentAfter: [after("events.emit('sent', id);"), 'all-writes'],
    awaited: [before("await events.emitAsync('sent', id);"), 'all-writes'],
    twice: [`${save}\nevents.emit('sent', id);\nevents.emit('caught', id);`, 'all-writes'],
    awaitedTwice: [`${save}\nawait events.emitAsync('caught', id);\nawait events.emitAsync('read', id);`, 'all-writes'],
    caught: [before("events.emit('caught', id);\nawait db('loans').first();"), 'all-writes'],
    betweenWrites: [`${save}\nplain.emit('sent', id);\n${save}\n${add}`, 'all-writes'],
    plainEmitter: [before("plain.emit('sent', id);\nawait db('loans').first();"), 'all-writes'],
    later: [before("events.emit('later', id);"), 'all-writes'],
    told: [before("events.emit('told', id);"), 'gap'],
  } as const;
  await expectProtections(head, handlers, ['knex', '@nestjs/event-emitter']);
});
