// Runs the real engine of a service's runtime on an injected clock, with a store and a broker in memory.
import { createBroker } from './broker.js';
import { createClock } from './clock.js';
import { createJudge } from './judge.js';
import { createMemoryStore } from './memory-store.js';
import { createRandom, drawScenario } from './scenario.js';

const unconfirmed = 'legacy publish: not confirmed';
const route = { type: 'item.closed', transport: 'test', destinations: ['items*'] };
const never = new Promise(() => undefined);
const ignore = () => undefined;
/** Each replica's resender has the real one. */
const anyClient = {};
const largeBytes = 3_000_000;
/** The store's times are real dates, as the cut-over is one. */
const epoch = Date.UTC(2030, 0, 1);

/** Returns a function that runs a seed, and resolves to the promises that it has seen broken. `load` requires a file of the runtime. */
export function createSimulation(load) {
  const engine = {
    ...load('./recovery/loop.js'),
    ...load('./recovery/backlog.js'),
    ...load('./recovered-send.js'),
    ...load('./relay/publisher.js'),
  };
  load('./recover-with.js').recoverWith('simulated', (send) => send(anyClient));
  return async (seed, given = {}) => {
    const { random } = Math;
    Math.random = createRandom(-seed);
    try {
      return await simulate(engine, createRandom(seed), given);
    } finally {
      Math.random = random;
    }
  };
}

async function simulate(engine, random, given) {
  const scenario = { ...drawScenario(random), ...given };
  const base = createClock();
  const clock = { ...base, now: () => epoch + base.now() };
  const startedAt = clock.now();
  const services = [];
  const world = { clock, random, scenario, startedAt };
  let deliveredAt = 0;
  const onDelivery = (...delivery) => ((deliveredAt = clock.now()), judge.onDelivery(...delivery));
  const broker = createBroker({ ...world, onDelivery });
  const hasService = () => services.some(({ isAlive, isOn }) => isAlive && isOn);
  const judge = createJudge({ ...world, findOutage: broker.findOutage, hasService });
  const table = createMemoryStore(clock.now, judge.onRow);

  function startReplica({ isScript = false, isOn = true } = {}) {
    const replica = {
      lines: [],
      gauges: [],
      waits: [],
      isScript,
      isOn,
      isAlive: true,
      knewAt: -Infinity,
      failedAt: -Infinity,
      bytes: 0,
    };
    const ifAlive = (work) => (replica.isAlive ? work() : never);
    replica.query = (work) => ifAlive(() => clock.sleep(1).then(() => ifAlive(work)));
    const call = (name, args) => {
      const result = table.store[name](...args);
      if (name === 'survey' && result.some(({ backlog }) => backlog !== null)) replica.knewAt = clock.now();
      return result;
    };
    const store = Object.fromEntries(
      Object.keys(table.store).map((name) => [name, (...args) => replica.query(() => call(name, args))]),
    );
    replica.client = broker.createClient(engine, () => replica.isAlive);
    const send = async (_, { id }) => {
      const message = judge.messages.get(id);
      if ((replica.bytes += message.bytes) > 4 * largeBytes && !scenario.outages.some(({ kind }) => kind === 'silent'))
        judge.fail('memory', `${replica.bytes} bytes are being sent`);
      return ifAlive(() => replica.client.send(message, false)).finally(() => (replica.bytes -= message.bytes));
    };
    const heldRows = new Map();
    const log = (line) => (replica.lines.push(line), judge.onLog(line));
    const host = {
      clock: { now: clock.now, after: (delayMs, run) => clock.after(delayMs, () => replica.isAlive && run()) },
      log: { warn: log, error: log },
      routes: new Map([
        [route.type, { route, way: { client: 'simulated', resender: { order: scenario.order, send } } }],
      ]),
      heldRows,
      holdRows: (rows) => rows.forEach(({ id }) => heldRows.set(id, false)),
      metrics: () => ({ set: (...gauge) => replica.gauges.push(gauge), add: ignore, observeLatency: ignore }),
      openStore: () => store,
      reportLacks: ignore,
      isOn: () => isOn,
      isStopping: () => false,
      hasServer: () => !isScript,
      hasConnection: () => true,
      hasOtherWork: () => true,
    };
    const loop = new engine.RecoveryLoop({ relay: 'none' }, host);
    // Reading the environment would take most of a run's time.
    Object.defineProperty(loop, 'settings', { value: loop.settings });
    loop.start();
    return Object.assign(replica, { loop, host, store });
  }

  let count = 0;
  function storeMessage(key, poison, fields) {
    const id = `00000000-0000-7000-8000-${String((count += 1)).padStart(12, '0')}`;
    const bytes = random() < scenario.largeShare ? largeBytes : 2;
    const message = { id, number: count, key, poison, bytes, name: 'connection closed', copies: 0 };
    const destination = scenario.hasManyDestinations ? `items of ${key}` : 'items';
    const delivery = JSON.stringify({ destination, name: message.name, encoding: 'json' });
    const row = { id, type: route.type, aggregateId: scenario.hasKeys ? key : id, payload: '{}', delivery, bytes };
    judge.onStored(message);
    return { message, row: table.insert({ ...row, note: unconfirmed, ...fields }) };
  }

  /** What a rewritten handler does after its commit. */
  async function handle(replica, key, poison) {
    const { loop, host, store } = replica;
    const { message, row } = storeMessage(key, poison);
    host.holdRows([row]);
    const markUnsent = (_, rows) => (host.heldRows.delete(row.id), store.markUnsent(rows));
    const backlog = engine.findBacklog([row], { loop, apart: (work) => work(), markUnsent });
    const send = new engine.RecoveredSend([row], backlog, (work) => work(null));
    const askedAt = clock.now();
    message.knewAt = replica.knewAt;
    const waiting = engine.findWaiting([send]);
    if (waiting !== null) replica.waits.push(askedAt - startedAt);
    const isBehind = (await waiting)?.has(backlog.name) === true;
    judge.onDecision(clock.now() - askedAt, isBehind, replica);
    if (isBehind) return send.queueBehind();
    try {
      await replica.client.send(message, true);
      await store.markSent([row.id], { note: 'legacy publish: sent' });
    } catch (error) {
      if (!replica.isAlive) return never;
      judge.onFailedSend();
      const isTakenOver = await send.takesOver(error);
      if (isTakenOver) replica.knewAt = replica.failedAt = clock.now();
      else await replica.query(() => table.remove(row.id));
      if (poison === undefined && !isTakenOver) judge.fail('request', `${message.number} has failed`);
      if (poison === 'rejected' && isTakenOver) judge.fail('wording', 'a rejection was taken for an outage');
    }
    return void host.heldRows.delete(row.id);
  }

  const at = (delayMs, work) => clock.after(startedAt + delayMs - clock.now(), () => void work());
  const pickService = () => services[Math.floor(random() * services.length)];
  for (let index = 0; index < scenario.replicas; index += 1) services.push(startReplica({ isOn: !scenario.isOff }));
  const loadEndsAt = scenario.directAt + 4_000;
  if (scenario.isOff) at(loadEndsAt, () => services.push(startReplica()));

  // Order is defined only for requests that follow one another, so each key has one at a time.
  const busyKeys = new Map();
  const request = () => {
    if (clock.now() - startedAt >= loadEndsAt) return;
    clock.after(Math.ceil(-Math.log(1 - random()) * (1_000 / scenario.rate)), request);
    const [key, replica] = [`key ${Math.floor(random() * scenario.keys)}`, pickService()];
    if (!replica.isAlive || busyKeys.get(key)?.isAlive) return;
    busyKeys.set(key, replica);
    void handle(replica, key).then(() => busyKeys.get(key) === replica && busyKeys.delete(key));
  };
  request();

  for (const { at: time, kind, count: times } of scenario.poisons)
    at(time, () => {
      const waiting = { note: `${unconfirmed}; waits for 'items' on test`, availableAt: clock.now() - 30_000 };
      const replica = pickService();
      for (let index = 0; index < times; index += 1) {
        if (kind === 'unknown-type') storeMessage('key 0', kind, { ...waiting, type: 'unknown' });
        else if (replica.isAlive) void handle(replica, `key ${index % scenario.keys}`, kind);
      }
    });
  for (const { at: time, downMs } of scenario.kills)
    at(time, () => {
      const replica = services.find(({ host }) => host.heldRows.size > 0) ?? pickService();
      if (!replica.isAlive) return;
      replica.isAlive = false;
      clock.after(downMs, () => (services[services.indexOf(replica)] = startReplica({ isOn: replica.isOn })));
    });
  scenario.scripts.forEach(({ at: time }, index) =>
    at(time, async () => {
      const script = startReplica({ isScript: true });
      const number = count + 1;
      await handle(script, `script ${index}`);
      const isSent = [...judge.messages.values()].find((each) => each.number === number).copies > 0;
      if (!isSent && !script.loop.hasLeftRows) judge.fail('script', 'it succeeds, and its event is not sent');
      // The close of the pool waits for the sends under way.
      script.host.isStopping = () => true;
      for (let waitedMs = 0; script.host.heldRows.size > 0 && waitedMs < 2_000; waitedMs += 5) await clock.sleep(5);
      if (script.host.heldRows.size > 0) judge.onScriptCutShort();
      script.isAlive = false;
    }),
  );
  const watch = () => (judge.checkStall(), clock.after(1_000, watch));
  watch();

  const isStill = () => clock.now() > Math.max(startedAt + loadEndsAt, deliveredAt) + 60_000;
  const isOver = () => clock.now() - startedAt > loadEndsAt && judge.findMissing().length === 0;
  await clock.runUntil(() => isOver() || judge.faults.size > 0 || isStill());
  const [missing] = judge.faults.size > 0 ? [] : judge.findMissing();
  if (missing !== undefined)
    judge.fail('loss', `${missing.number} has not arrived: ${table.rows.get(missing.id)?.note}`);
  return { scenario, faults: [...judge.faults], services };
}
