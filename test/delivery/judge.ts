import { isInBacklog } from './memory-store.js';

/** Watches a simulation, and collects each way in which it breaks what docs/recovery.md promises. */
export function createJudge({ clock, scenario, startedAt, findOutage, hasService }) {
  const faults = new Set();
  const messages = new Map();
  /** By key, the good messages that have not arrived, in the order of their requests. */
  const awaited = new Map();
  const backlog = new Set();
  let [backlogEndedAt, backlogBeganAt, movedAt, failedAt] = [-Infinity, 0, 0, 0];
  let [isOutrun, isCutShort, directAt] = [false, false, scenario.directAt];
  const time = () => clock.now() - startedAt;
  const fail = (rule, detail) => void (faults.size < 5 && faults.add(`${rule}: ${detail}, at ${time()} ms`));

  const { outages, kills, poisons } = scenario;
  const hasSilence = outages.some(({ kind }) => kind === 'silent');
  const keepsOrder =
    kills.length + poisons.length === 0 &&
    !scenario.isOff &&
    (scenario.hasKeys || (scenario.order !== 'key' && !hasSilence));
  /** The share of the time that a client needs for this load, if it sends one message at a time. */
  const load =
    scenario.order === undefined && !scenario.hasKeys ? (scenario.rate * scenario.latencyMs * 1.5) / 1_000 : 0;
  const mayBeOutrun = load > 0.4;
  /** Such a backlog shrinks, but slowly. */
  const isSlow = mayBeOutrun && load < 1.5;

  function checkOrder(message, isDirect) {
    const earlier = awaited.get(message.key).filter(({ number }) => number < message.number);
    if (earlier.length === 0 || !keepsOrder || isCutShort || (isOutrun && (mayBeOutrun || scenario.mayOvertake)))
      return;
    const isUnaware = isDirect && message.knewAt < backlogBeganAt;
    // The broker may return between the first row's attempt and that of the later rows, once in each outage.
    const isWitness =
      !isDirect &&
      outages.some(
        ({ kind, end }) => kind === 'doubtful' && time() >= end && time() - end <= 4 * scenario.latencyMs + 5,
      );
    if (!isUnaware && !isWitness) fail('order', `${message.number} has overtaken ${earlier[0].number}`);
  }

  return {
    faults,
    messages,
    fail,
    onStored(message) {
      messages.set(message.id, message);
      if (message.poison === undefined) awaited.set(message.key, [...(awaited.get(message.key) ?? []), message]);
    },
    onRow(row) {
      const waits = row.status === 'pending' && isInBacklog(row) && row.type !== 'unknown';
      if (waits && backlog.size === 0 && clock.now() - backlogEndedAt > 2_000) backlogBeganAt = clock.now();
      if (waits) backlog.add(row);
      if (waits || !backlog.delete(row)) return;
      movedAt = clock.now();
      if (backlog.size === 0) backlogEndedAt = clock.now();
    },
    onDelivery(message, isDirect) {
      message.copies += 1;
      if (message.copies > 1) return void (kills.length > 0 || fail('duplicate', `${message.number}`));
      checkOrder(message, isDirect);
      const left = awaited.get(message.key).filter((other) => other !== message);
      awaited.set(message.key, left);
    },
    /** A script that ends while its client has a message is like a killed process. */
    onScriptCutShort() {
      isCutShort = true;
      directAt = Math.max(directAt, time() + 55_000);
    },
    onFailedSend: () => void (failedAt = clock.now()),
    onLog: (line) => void (isOutrun ||= line.includes('overtake')),
    /** A handler has waited this long, and then sends by itself or not. */
    onDecision(waitedMs, isBehind, replica) {
      const outage = findOutage();
      if (waitedMs > (replica.isScript ? 3_000 : 500)) fail('wait', `a handler has waited ${waitedMs} ms`);
      const isKnown = outage?.kind === 'refused' && replica.failedAt >= startedAt + outage.at;
      if (isKnown && waitedMs > 200 && clock.now() - waitedMs > replica.failedAt + 2_000)
        fail('wait', 'a handler has waited in an outage');
      // The retry of a message that cuts its connection begins a new backlog.
      const isOld = clock.now() - failedAt > 15_000;
      if (isBehind && isOld && !isSlow && time() > directAt) fail('end', 'a handler does not send by itself');
    },
    /** Runs each second. The rows that a killed process has claimed wait for the grace period, as after any crash. */
    checkStall() {
      const isWaiting = (row) => messages.get(row.id)?.poison === undefined && row.availableAt <= clock.now() - 30_000;
      // A message without an answer may hold back its own key for longer.
      const silentKeys = [...backlog]
        .filter(({ id }) => messages.get(id).poison === 'never-answered')
        .map(({ aggregateId }) => aggregateId);
      const oldest = [...backlog].find((row) => isWaiting(row) && !silentKeys.includes(row.aggregateId));
      const backAt = Math.max(...outages.map(({ at, end }) => (at <= time() ? Math.min(end, time()) : 0)));
      if (oldest === undefined || !hasService()) movedAt = clock.now();
      else if (clock.now() - Math.max(movedAt, startedAt + backAt) > 10_000) fail('stall', 'the backlog stands still');
    },
    findMissing: () => [...awaited.values()].flat(),
  };
}
