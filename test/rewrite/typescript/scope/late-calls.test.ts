import { beforeAll, describe, expect, it } from 'vitest';
import { plannedProject, save, script } from '../publish-kit.js';

const add = "await queue.add('lent', { id });";
const head = `const { Queue } = require('bullmq');
const { Mutex } = require('async-mutex');
const kit = require('loan-kit');
const redis = new (require('ioredis'))();
const io = new (require('socket.io').Server)();
const queue = new Queue('loans');
const mutex = new Mutex();
const loanCache = new Map();
let previous;
let newest;
let client;
let total = 0;
const versions = {};
const settled = [];
setInterval(() => newest && io.emit('newest', newest), 50);
exports.close = () => { if (client) client = null; };
let language = 'en';
exports.choose = (chosen) => { language = chosen; };
exports.find = (id) => loanCache.get(id);
function broadcast(id) { io.emit('lent', id); }
function greet(id) {
  io.emit('greeted', id, language);
}
async function broadcastLoan(id) {
  const loan = await db('loans').where({ id }).first();
  io.emit('loan', loan);
}
async function countLoans() { console.log(await db('loans').count()); }
async function audit(id) { await db('audit').insert({ id }); }
async function remind() { const body = language; await db('loans').count(); await fetch('/mail', { method: 'POST', body }); }
async function saveOrLog(id) { try { ${save} } catch (error) { console.error(error); } }
async function saveOnce(id) { try { ${save} } catch (error) { if (error.code === '23505') return; throw error; } }
async function saveAndUnlock(id) { try { ${save} } finally { await db('locks').del(); } }
async function saveLocked(id) { const release = await mutex.acquire(); try { ${save} } finally { release(); } }
require('amqplib').connect('').then((made) => made.createChannel()).then((channel) =>
  channel.consume('loans', (message) => Promise.all([exports.delivery(1, message), exports.callback(1, () => channel.ack(message)), exports.keptDelivery(1, message)])));
exports.retry = async (job) => { try { await exports.markedArgument(1, job); } catch {} return job.isStored; };
exports.show = async (job) => { await exports.shownArgument(1, job); return job.isStored; };
exports.settle = async (job) => { await hidden(1, job); return job.isStored; };`;
const packages = ['amqplib', 'async-mutex', 'bullmq', 'ioredis', 'loan-kit', 'socket.io'];
const file = 'src/loans.js';

/** What stands between a write and its publish, the protection, and the calls that the patch adds for it. */
const cases: Record<string, readonly [between: string, protection: string, added?: string]> = {
  eviction: ["redis.del('free').catch(() => {});", 'all-writes', 'afterCommit'],
  memory: ['loanCache.delete(id);', 'all-writes', 'afterCommit'],
  computed: ["if (flag) io.to(String(id)).emit('lent', { id, at: Date.now() });", 'all-writes', 'afterCommit'],
  helper: ['broadcast(id);', 'all-writes', 'afterCommit'],
  helperWithState: ['greet(id);', 'all-writes', 'afterCommit'],
  awaitedHelper: ['await broadcastLoan(id);', 'all-writes', 'afterCommit'],
  reads: ['countLoans();', 'all-writes', 'afterCommit'],
  writes: ['void audit(id);', 'last-write', 'afterCommit'],
  delivery: ['kit.settle(flag);', 'all-writes', 'afterCommit'],
  callback: ['flag();', 'all-writes', 'afterCommit'],
  ownCatch: ["try { io.emit('lent', id); } catch (error) { console.error(error); }", 'gap'],
  checkpoint: [`if (id === previous) return;\n  ${save}\n  previous = id;`, 'gap'],
  copiedCheckpoint: [`const known = versions[id];\n  if (known) return;\n  ${save}\n  versions[id] = 1;`, 'gap'],
  polled: ['newest = id;', 'gap'],
  keptDelivery: ['settled.push(flag);', 'gap'],
  markedArgument: ['flag.isStored = true;', 'gap'],
  shownArgument: ['flag.isStored = true;', 'all-writes'],
  counted: ['total += 1;', 'all-writes'],
  setOnce: ['if (!client) client = {};', 'all-writes'],
  otherProperty: ["io.emit('lent', flag.name);\n  flag.token = 1;", 'all-writes', 'afterCommit'],
  changedArgument: ["io.emit('lent', flag);\n  flag.token = 1;", 'gap'],
  changedAlias: ["const body = { flag };\n  io.emit('lent', body);\n  flag.token = 1;", 'gap'],
  usedReceiver: ["redis.del('free');\n  await redis.get('free');", 'gap'],
  usedMemory: ['loanCache.delete(id);\n  id = exports.find(id);', 'gap'],
  changingStart: ['remind();', 'gap'],
  keptPromise: ['flag.push(countLoans());', 'gap'],
  keptCommand: ["flag.push(redis.del('free'));", 'gap'],
  guardedAndComputed: ["flag && io.emit('lent', Date.now());", 'gap'],
  reworded: [`try { ${save} } catch { throw new Error('not saved'); }`, 'last-write'],
  translated: [`try { ${save} } catch { throw new kit.RetryLater(); }`, 'gap'],
  unknown: ['kit.settle(id);', 'conditional'],
  branch: ["if (flag) await fetch('/pay', { method: 'POST' });", 'conditional', 'commitSoFar'],
  exit: ['if (flag) return kit.refuse(id);', 'all-writes', 'commitSoFar'],
  caught: ['await saveOrLog(id);', 'gap'],
  caughtAndWithdrawn: ["await saveOrLog(id);\n  id = (await queue.add('checked', { id })).id;", 'gap'],
  caughtDuplicate: ['await saveOnce(id);', 'last-write'],
  lockedByRow: ['await saveAndUnlock(id);', 'gap'],
  locked: ['await saveLocked(id);', 'gap'],
};

/** What follows a `try` that sets a variable between its write and its publish. */
const flags = {
  readBehind: ['catch (error) { console.error(error); }\n  return isSaved;', 'gap'],
  readInFinally: ["finally { if (isSaved) io.emit('saved'); }", 'gap'],
  hidden: ['catch (error) { console.error(error); }', 'gap'],
  onlyLogged: ['catch (error) { console.error(error, isSaved); throw error; }\n  return isSaved;', 'all-writes'],
};
const withFlags = Object.entries(flags).map(
  ([name, [rest]]) =>
    `async function ${name}(id, job) {\n  let isSaved = false;\n  try {\n    ${save}\n    isSaved = job.isStored = true;\n    ${add}\n  } ${rest}\n}\nexports.${name} = ${name};`,
);

describe('what stands between a write and its publish', () => {
  let shared: Awaited<ReturnType<typeof plannedProject>>;

  beforeAll(async () => {
    const handlers = Object.entries(cases).map(([name, [between]]) => [name, `${between}\n  ${add}`]);
    shared = await plannedProject(script(`${head}\n${withFlags.join('\n')}`, Object.fromEntries(handlers)), packages);
  });

  it.each(Object.entries(cases))('is handled in the case %s', async (name, [, protection, added]) => {
    const { run } = shared;
    const answer = protection === 'gap' ? ['--answer', 'gap=as-is'] : [];
    const result = await run('rewrite', name, '--to', 'dual-publish', ...answer);

    expect(/Protection: ([\w-]+)/.exec(JSON.stringify(result))?.[1]).toBe(protection);
    expect(/^\+.*\b(afterCommit|commitSoFar)\(/m.exec(result.patch)?.[1]).toBe(added);
  });

  it.each(Object.entries(flags))(
    'holds no write whose variable would outlive a failed commit: %s',
    async (name, [, protection]) => {
      const result = await shared.run(
        'rewrite',
        name,
        '--to',
        'dual-publish',
        ...(protection === 'gap' ? ['--answer', 'gap=as-is'] : []),
      );

      expect(/Protection: ([\w-]+)/.exec(JSON.stringify(result))?.[1]).toBe(protection);
    },
  );

  it('passes check and is undone, and check reports a call that an edit leaves in the hold', async () => {
    const { run, read, write, rewrite } = shared;
    const original = read(file);
    const names = ['callback', 'computed', 'helperWithState', 'writes', 'branch', 'exit'];
    const listFaults = async () =>
      JSON.stringify(await run('check')).match(/(?<="rule":")(?:call-in-hold|protection-[a-z-]+)/g);
    for (const name of names) expect(await rewrite(name)).toMatchObject({ outcome: 'written' });
    expect(await listFaults()).toBeNull();

    const rewritten = read(file);
    write(file, rewritten.replace(/afterCommit\(\(\) => (io.emit\('greeted'.*), 'unawaited'\)/, '$1'));
    expect(await listFaults()).toEqual(['call-in-hold']);

    write(file, rewritten.replace("afterCommit(() => flag(), 'unawaited')", 'flag()'));
    expect(await listFaults()).toContain('call-in-hold');

    write(file, rewritten);
    for (const name of names) await run('rewrite', name, '--undo', '--write');
    expect(read(file)).toBe(original);
  });
});
