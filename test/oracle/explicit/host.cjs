// A service that runs the programs of `programs.ts`, as they were or in the explicit form. Its parent is the broker.
const { createRequire } = require('node:module');
const { setTimeout: pause } = require('node:timers/promises');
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
const { heldRows } = load('./under-way.js');
const { processWide } = load('./process-wide.js');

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
  if (kind === 'stored-call') return capture(storedCall('announce'), announce)(name);
  if (kind === 'long-call') return captureCall(storedCall('announce'), { method: 'announce', args: [name] }, announce);
  return await capture(bus, client).send(name, kind);
}

const conflict = new Error('The transaction has to run again.');

const dieAt = ({ killAt }, place) => killAt === place && process.kill(process.pid, 'SIGKILL');

/** With `between`, the handler has work before its `send`, and so `discard` in a `finally`. */
async function runProgram(program, isExplicit, callersHandle) {
  const { id, rollsBack, withdraw, between, again, isInCaller } = program;
  if (isInCaller && callersHandle === undefined) {
    const open = isExplicit ? (work) => transaction(library.db, work) : library.own;
    let outcome;
    await open(async (handle) => void (outcome = await toOutcome(runProgram(program, isExplicit, handle))));
    return outcome;
  }
  const event = outboxEvent(routes, { rollsBack, withdraw });
  if (between === undefined) return runRound(program, event, isExplicit);
  try {
    const result = await runRound(program, event, isExplicit, callersHandle);
    if (again === undefined || result === 'early') return result;
    return await runRound({ ...program, ...again, item: `${id}-again` }, event, isExplicit);
  } finally {
    dieAt(program, 'before-discard');
    if (isExplicit) await event.discard();
    dieAt(program, 'after-discard');
    // No publisher may be left that this could resume.
    if (isExplicit) await event.send();
  }
}

async function runRound(program, event, isExplicit, callersHandle) {
  const { id, item = id, form, ending, messages, rollsBack, between = [] } = program;
  const die = (place) => dieAt(program, place);
  let due = [];
  const attempt = (number) => async (handle) => {
    due = [];
    await library.insert(item, handle);
    for (const [at, kind] of (ending === 'retry-without-store' && number === 2 ? [] : messages).entries()) {
      const call = () => publish(`${id}/${item === id ? number : 'again'}/${at}`, kind);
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
    await (callersHandle === undefined ? transact(attempt(1)) : attempt(1)(callersHandle));
  } catch (error) {
    if (error !== conflict || ending === 'throw') throw error;
    if (ending === 'caught') due = [];
    else await transact(attempt(2));
  }
  die('after-commit');
  for (const step of between) {
    if (step === 'throw') throw new Error('The work has failed.');
    if (step === 'return') return 'early';
    await deliver(`${id}/${step}`);
    die('after-work');
  }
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
/** Saves the wait for the heartbeat's timer. */
const beat = () => processWide('recoveryLoop', {}).loop.beat();
const commands = {
  async run({ programs, isExplicit, patienceMs = 20_000, insertsAtCommit = true, leftOpenMs = 120_000 }) {
    load('./index.js').configuration().insertsAtCommit = insertsAtCommit;
    Object.assign(limits, { patienceMs, leftOpenMs });
    library.forget?.();
    const outcomes = await Promise.all(programs.map((each) => toOutcome(runProgram(each, isExplicit))));
    await Promise.all(pending.splice(0));
    await flushSendNotes();
    return outcomes;
  },
  /** Recovery as another process would run it, for which no row is held. */
  recover() {
    heldRows.clear();
    return toOutcome(recoverOnce());
  },
  recoverHere: () => toOutcome(recoverOnce()),
  beat: () => beat(),
  /** Returns the number of rows that stay held. A delete may still wait for a commit, or for its retry. */
  async release() {
    for (let left = 400; left > 0 && heldRows.size > 0; left -= 1) await beat().then(() => pause(25));
    return heldRows.size;
  },
  claim: ({ message }) => Promise.all([1, 2, 3].map(() => skipDuplicates('billing', message, () => library.insert(message.id).then(() => 'ran')))),
  /** A script: it closes its pool right after its last send. */
  async finish({ program }) {
    load('./core/sends/wait-for-marks.js').markLimit.ms = 60_000;
    await runProgram(program, true);
    await library.close();
    process.disconnect();
  },
};

process.on('message', async (message) => {
  if (message.answer !== undefined) return waiting.get(message.answer)();
  const value = await commands[message.command](message);
  if (process.connected) process.send({ value, question: message.question });
});

void (async () => {
  library = await libraries[given.library]({ ...given, load });
  load('./register-database.js').registerDatabase(library.root ?? library.db);
  // A busy machine must not end the wait for a row.
  load('./explicit/look-up.js').lookUpLimits.waitMs = 60_000;
  recoverOnce = load('./recovery/start.js').startRecovery(given.recovery ?? { relay: 'none' });
  recoverRoute(routes[0], { client: 'test', resender: { send: (_, { payload }) => deliver(JSON.parse(payload)[0]) } });
  recoverRoute(routes[1], { client: 'call', resender: callResender });
  recoverWith('test', (send) => send(client));
  recoverWith('call', (send) => send({ announce }));
  process.send({ value: 'ready', question: 0 });
})();
