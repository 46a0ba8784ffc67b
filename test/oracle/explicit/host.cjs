// A service that runs the programs of `programs.ts`, as they were or in the explicit form. Its parent is the broker.
const { createRequire } = require('node:module');
const libraries = require('./libraries.cjs');

const given = JSON.parse(process.argv[2]);
const load = createRequire(`${given.folder}/package.json`);
const { outboxEvent, transaction } = load('./outbox-event.js');
const { capture, captureCall } = load('./capture.js');
const { storedCall } = load('./buses/call.js');
const { callResender } = load('./recovery/resend/call.js');
const { recoverRoute } = load('./recovery/routes.js');
const { recoverWith } = load('./recover-with.js');
const { skipDuplicates } = load('./skip-duplicates.js');
const { flushSendNotes } = load('./send-notes.js');
const { limits } = load('./pool/pool.js');

const waiting = new Map();
let calls = 0;
const deliver = (name) =>
  new Promise((resolve) => {
    waiting.set((calls += 1), resolve);
    process.send({ call: calls, name });
  });

const toBus = (result) => ({
  transport: 'test',
  isSynchronous: result === true,
  read: ({ args }, newId) => ({
    messages: [{ id: newId(), payload: JSON.stringify(args[1] === 'huge' ? [...args, 'x'.repeat(9e6)] : args), delivery: { destination: args[0].split('/')[0], encoding: 'json' } }],
    args,
    result,
  }),
});
const client = {
  async send(name, kind) {
    if (kind === 'rejected') throw new Error('The message is too large.');
    if (kind === 'outage') throw Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
    await deliver(name);
    return `sent ${name}`;
  },
  queue: (name) => (pending.push(deliver(name)), true),
};
const pending = [];
const bus = toBus(Promise.resolve('placeholder'));
const routes = [
  { type: 'item.added', transport: 'test', destinations: ['*'] },
  { type: 'item.announced', transport: 'call', destinations: ['announce'] },
];
let library;

/** It queries, so on a pool of one it would hang inside the transaction. */
async function announce(name) {
  await library.own(async () => undefined);
  return capture(bus, client).send(name);
}

async function publish(name, kind) {
  if (kind === 'invalid') throw new Error('The message is not valid.');
  if (kind === 'synchronous') return capture(toBus(true), client).queue(name);
  if (kind === 'stored-call') return captureCall(storedCall('announce'), { method: 'announce', args: [name] }, announce);
  return await capture(bus, client).send(name, kind);
}

const conflict = new Error('The transaction has to run again.');

async function runProgram(program, isExplicit) {
  const { id, form, ending, messages, rollsBack, withdraw, killAt } = program;
  const event = outboxEvent(routes, { rollsBack, withdraw });
  const die = (place) => killAt === place && process.kill(process.pid, 'SIGKILL');
  let due = [];
  const attempt = (number) => async (handle) => {
    due = [];
    await library.insert(id, handle);
    for (const [at, kind] of (ending === 'retry-without-store' && number === 2 ? [] : messages).entries()) {
      const call = () => publish(`${id}/${number}/${at}`, kind);
      if (isExplicit) await event.store(handle, call);
      else if (rollsBack && kind === 'invalid') await call();
      else due.push(call);
    }
    die('before-commit');
    if (ending !== 'commit' && number === 1) throw conflict;
  };
  const isPlain = form === 'new' && ending === 'commit' && !rollsBack;
  const original = isPlain ? (work) => work() : library.own;
  const transact = isExplicit && form === 'new' ? (work) => transaction(library.db, work) : isExplicit ? library.own : original;
  try {
    await transact(attempt(1));
  } catch (error) {
    if (error !== conflict || ending === 'throw') throw error;
    if (ending === 'caught') due = [];
    else await transact(attempt(2));
  }
  die('after-commit');
  if (isExplicit) return event.send();
  let result;
  for (const call of due) result = await call();
  return result;
}

const toOutcome = (running) =>
  running.then(
    (result) => ({ result: result ?? null }),
    (error) => ({ error: error.message }),
  );

let recoverOnce;
const commands = {
  async run({ programs, isExplicit, patienceMs = 20_000, insertsAtCommit = true }) {
    load('./runtime-settings.js').settings.insertsAtCommit = insertsAtCommit;
    limits.patienceMs = patienceMs;
    library.forget?.();
    const outcomes = await Promise.all(programs.map((each) => toOutcome(runProgram(each, isExplicit))));
    await Promise.all(pending.splice(0));
    await flushSendNotes();
    return outcomes;
  },
  /** Recovery as another process would run it, for which no row is held. */
  recover() {
    load('./under-way.js').heldRows.clear();
    return toOutcome(recoverOnce());
  },
  claim: ({ message }) => Promise.all([1, 2, 3].map(() => skipDuplicates('billing', message, () => library.insert(message.id).then(() => 'ran')))),
  /** A script: it closes its pool right after its last send. */
  async finish({ program }) {
    load('./scope/sends/frozen.js').markLimit.scriptMs = 60_000;
    await runProgram(program, true);
    await library.close();
    process.disconnect();
  },
};

process.on('message', async (message) => {
  if (message.answer !== undefined) return waiting.get(message.answer)();
  const value = await commands[message.command](message);
  if (process.connected) process.send({ value });
});

void (async () => {
  library = await libraries[given.library]({ ...given, load });
  load('./register-database.js').registerDatabase(library.root ?? library.db);
  // A busy machine must not end the wait for a row.
  load('./explicit/look-up.js').lookUpLimits.waitMs = 60_000;
  recoverOnce = load('./recovery/start.js').startRecovery({ relay: 'none' });
  recoverRoute(routes[0], { client: 'test', resender: { send: (_, { payload }) => deliver(JSON.parse(payload)[0]) } });
  recoverRoute(routes[1], { client: 'call', resender: callResender });
  recoverWith('test', (send) => send(client));
  recoverWith('call', (send) => send({ announce }));
  process.send({ value: 'ready' });
})();
