// Runs the real engine of a service's runtime on an injected clock, with a store and a broker in memory.
import { createBroker } from './broker.js';
import { createClock } from './clock.js';
import { linkHandlers } from './handler.js';
import { createJudge } from './judge.js';
import { createMemoryStore } from './memory-store.js';
import { createRandom, drawScenario } from './scenario.js';

const unconfirmed = 'legacy publish: not confirmed';
const route = { type: 'item.closed', transport: 'test', destinations: ['items*'] };
const mailRoute = { ...route, type: 'item.mailed' };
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
    ...load('./under-way.js'),
    ...load('./pool/quiet-sends.js'),
    ...load('./legacy-send.js'),
    ...load('./relay/publisher.js'),
  };
  for (const name of ['test', 'test:mail']) load('./recover-with.js').recoverWith(name, (send) => send(anyClient));
  const { setLogger } = load('./logger.js');
  return async (seed, given = {}) => {
    const { random } = Math;
    Math.random = createRandom(-seed);
    setLogger({ warn: ignore, error: ignore });
    try {
      return await simulate({ ...engine, publish: linkHandlers(engine) }, createRandom(seed), given);
    } finally {
      Math.random = random;
      setLogger(undefined);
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
  const isDatabaseDown = () =>
    scenario.databaseOutages.some(({ at, end }) => clock.now() - startedAt >= at && clock.now() - startedAt < end);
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
      writing: new Set(),
    };
    const ifAlive = (work) => (replica.isAlive ? work() : never);
    /** `ids` are the rows that wait for the grace period if this write is lost. */
    replica.query = async (work, ids = []) => {
      for (const id of ids) replica.writing.add(id);
      await ifAlive(() => clock.sleep(1));
      for (const id of ids) replica.writing.delete(id);
      if (!replica.isAlive || !isDatabaseDown()) return ifAlive(work);
      if (ids.length > 0) judge.onLostWrite(ids);
      throw new Error('the database is down');
    };
    /** By id, the rows of the last claim that has taken it. They wait together if its next statement fails. */
    const claims = new Map();
    const call = (name, args) => {
      const result = table.store[name](...args);
      if (name === 'claim') for (const { id } of result) claims.set(id, result);
      if (name === 'survey' && result.some(({ backlog }) => backlog !== null)) replica.knewAt = clock.now();
      return result;
    };
    const listAtStake = (name, [first]) => {
      if (name !== 'markUnsent' && name !== 'readPayloads') return [];
      const ids = first.map((row) => row.id ?? row);
      const isBeingTaken = claims.has(ids[0]) && !replica.loop.heartbeat.claimed.has(ids[0]);
      return isBeingTaken ? claims.get(ids[0]).map(({ id }) => id) : ids;
    };
    const store = Object.fromEntries(
      Object.keys(table.store).map((name) => [
        name,
        (...args) => replica.query(() => call(name, args), listAtStake(name, args)),
      ]),
    );
    const clients = [0, 1].map(() => broker.createClient(engine, () => replica.isAlive));
    replica.send = async (message, isDirect) => {
      await ifAlive(() => judge.onSend(message));
      try {
        const answer = await clients[Number(message.isMail)].send(message, isDirect);
        if (answer !== undefined) judge.onSendError(message, { isDirect });
        return ifAlive(() => answer);
      } catch (error) {
        judge.onSendError(message, { isDirect, isDoubtful: error.code === 'ECONNRESET' });
        return ifAlive(() => Promise.reject(error));
      }
    };
    const hasSilence = scenario.outages.some(({ kind }) => kind === 'silent' || kind === 'queued');
    const send = async (_, { id }) => {
      const message = judge.messages.get(id);
      if ((replica.bytes += message.bytes) > 4 * largeBytes && !hasSilence)
        judge.fail('memory', `${replica.bytes} bytes are being sent`);
      return replica.send(message, false).finally(() => (replica.bytes -= message.bytes));
    };
    const resender = { order: scenario.order, send };
    const heldRows = new Map();
    const log = (line) => (replica.lines.push(line), judge.onLog(line));
    const host = {
      clock: { now: clock.now, after: (delayMs, run) => clock.after(delayMs, () => replica.isAlive && run()) },
      log: { warn: log, error: log },
      routes: new Map([
        [route.type, { route, way: { client: 'test', resender } }],
        [mailRoute.type, { route: mailRoute, way: { client: 'test:mail', resender } }],
      ]),
      heldRows,
      holdRows: (rows) => rows.forEach(({ id }) => heldRows.set(id, false)),
      metrics: () => ({ set: (...gauge) => replica.gauges.push(gauge), add: ignore, observeLatency: ignore }),
      openStore: () => store,
      reportLacks: ignore,
      isOn: () => isOn,
      hasServer: () => !isScript,
      hasConnection: () => true,
      hasOtherWork: () => true,
    };
    const loop = new engine.RecoveryLoop({ relay: 'none' }, host);
    // Reading the environment would take most of a run's time, and so would an hour of retries.
    Object.defineProperty(loop, 'settings', { value: { ...loop.settings, retryDelayMs: 0 } });
    loop.start();
    return Object.assign(replica, { loop, host, store });
  }

  let count = 0;
  function storeMessage(key, poison, fields) {
    const id = `00000000-0000-7000-8000-${String((count += 1)).padStart(12, '0')}`;
    const bytes = random() < scenario.largeShare ? largeBytes : 2;
    const isMail = key.startsWith('mail');
    const message = { id, number: count, key, isMail, poison, bytes, name: 'connection closed', copies: 0 };
    const destination = scenario.hasManyDestinations ? `items of ${key}` : 'items';
    const delivery = JSON.stringify({ destination, name: message.name, encoding: 'json' });
    const row = {
      id,
      type: (isMail ? mailRoute : route).type,
      aggregateId: scenario.hasKeys ? key : id,
      payload: '{"count":1}',
      delivery,
      bytes,
    };
    judge.onStored(message);
    return { message, row: table.insert({ ...row, note: unconfirmed, ...fields }) };
  }

  /** Resolves to the message, or to null if the database has refused the request's own write. */
  async function handle(replica, key, poison, withdraws = false) {
    if (isDatabaseDown()) return null;
    const { message, row } = storeMessage(key, poison);
    // It is held for one grace period, and becomes due after another.
    if (message.number === scenario.droppedNumber) message.setbacks = 2;
    const askedAt = clock.now();
    Object.assign(message, { withdraws, knewAt: replica.knewAt, isPolling: replica.isOn });
    const hasSucceeded = await engine.publish({
      replica,
      row,
      withdraws,
      client: { send: () => replica.send(message, true) },
      remove: (ids) => replica.query(() => table.remove(row.id), ids).catch(ignore),
      onAsk: () => replica.waits.push(askedAt - startedAt),
      onDecision: (isBehind) => judge.onDecision(message, clock.now() - askedAt, isBehind, replica),
    });
    if (!hasSucceeded) judge.onWithdrawn(message);
    if (withdraws) return message;
    if (hasSucceeded && message.failedAt !== undefined && message.setbacks === 0)
      replica.knewAt = replica.failedAt = clock.now();
    if (message.isQueuedByClient && message.copies === 0 && message.failedAt === undefined)
      judge.fail('wait', 'a handler has gone on while its client had the message');
    if (!message.isQueuedByClient && clock.now() - askedAt > (replica.isScript ? 8_500 : 6_000))
      judge.fail('wait', 'a handler has waited for longer than its client');
    if (poison === undefined && !hasSucceeded) judge.fail('request', `${message.number} has failed`);
    if (poison === 'rejected' && hasSucceeded && message.failedAt !== undefined)
      judge.fail('wording', 'a rejection was taken for an outage');
    return message;
  }

  function crash(replica) {
    replica.isAlive = false;
    judge.onCrash([...new Set([...replica.host.heldRows.keys(), ...replica.writing])]);
  }

  const at = (delayMs, work) => clock.after(startedAt + delayMs - clock.now(), () => void work());
  const pickService = () => services[Math.floor(random() * services.length)];
  for (let index = 0; index < scenario.replicas; index += 1) services.push(startReplica({ isOn: !scenario.isOff }));
  const loadEndsAt = scenario.directAt + 4_000;
  if (scenario.isOff) at(loadEndsAt, () => (services.push(startReplica()), judge.onLateStart()));

  // Order is defined only for requests that follow one another, so each key has one at a time.
  const busyKeys = new Map();
  const request = () => {
    if (clock.now() - startedAt >= loadEndsAt) return;
    clock.after(Math.ceil(-Math.log(1 - random()) * (1_000 / scenario.rate)), request);
    const [key, replica] = [
      `${random() < scenario.mailShare ? 'mail' : 'key'} ${Math.floor(random() * scenario.keys)}`,
      pickService(),
    ];
    if (!replica.isAlive || busyKeys.get(key)?.isAlive) return;
    busyKeys.set(key, replica);
    void handle(replica, key, undefined, random() < scenario.withdrawShare).then(
      () => busyKeys.get(key) === replica && busyKeys.delete(key),
    );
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
      crash(replica);
      clock.after(downMs, () => (services[services.indexOf(replica)] = startReplica({ isOn: replica.isOn })));
    });
  scenario.scripts.forEach(({ at: time }, index) =>
    at(time, async () => {
      const script = startReplica({ isScript: true });
      const message = await handle(script, `script ${index}`);
      if (message?.copies === 0 && message.setbacks === 0 && !script.loop.hasLeftRows)
        judge.fail('script', 'it succeeds, and its event is not sent');
      // The close of the pool waits for the sends under way.
      script.host.openStore = () => null;
      for (let waitedMs = 0; script.host.heldRows.size > 0 && waitedMs < 2_000; waitedMs += 5) await clock.sleep(5);
      crash(script);
    }),
  );
  const watch = () => (judge.tick(), clock.after(1_000, watch));
  watch();

  const isStill = () => clock.now() > Math.max(startedAt + loadEndsAt, deliveredAt) + 60_000;
  const isOver = () => clock.now() - startedAt > loadEndsAt && judge.findMissing().length === 0;
  await clock.runUntil(() => isOver() || judge.faults.size > 0 || isStill());
  const [missing] = judge.faults.size > 0 ? [] : judge.findMissing();
  if (missing !== undefined)
    judge.fail('loss', `${missing.number} has not arrived: ${table.rows.get(missing.id)?.note}`);
  // Only a message that passes shows that a bad one is no outage, so a few requests go on.
  const trickle = () => (
    void handle(pickService(), `late ${count}`),
    clock.after(Math.ceil(random() * 8_000), trickle)
  );
  const givesUpAt = clock.now() + 900_000;
  const hasAllFailed = () => judge.findUnfailed().length === 0 || judge.faults.size > 0;
  if (!hasAllFailed()) trickle();
  await clock.runUntil(() => hasAllFailed() || clock.now() > givesUpAt);
  const [bad] = hasAllFailed() ? [] : judge.findUnfailed();
  if (bad !== undefined) judge.fail('failed', `${bad.number} is still pending: ${table.rows.get(bad.id)?.note}`);
  return { scenario, faults: [...judge.faults], services };
}
