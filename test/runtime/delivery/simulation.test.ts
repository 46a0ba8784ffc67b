import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { createFolder, placeRuntime } from '../../drivers/runtime.js';
import { isLong, skipRerun } from '../../repetitions.js';
import { createMemoryStore } from './memory-store.js';
import { createSimulation } from './simulation.js';
import { itIsARecoveryStore } from './store-contract.js';

const runtime = placeRuntime('pg', 'postgresql');
afterAll(() => rmSync(runtime.folder, { recursive: true }));

describe('in memory', () => itIsARecoveryStore(() => createMemoryStore(Date.now)));

/** `OUTBOXIFY_TEST_SEEDS=20000-30000` chooses others. */
const [first, end] = (process.env.OUTBOXIFY_TEST_SEEDS ?? (isLong() ? '100-1000' : '0-100')).split('-').map(Number);

it(`delivery keeps its promises for the seeds from ${first} to ${end}`, { timeout: 3_600_000 }, async () => {
  const simulate = createSimulation(runtime.load);
  const wrong = [];
  for (let seed = first; seed < end && wrong.length < 10; seed += 1) {
    const { scenario, faults } = await simulate(seed);
    if (faults.length > 0) wrong.push(`${seed}: ${faults[0]}. ${JSON.stringify(scenario)}`);
  }
  expect(wrong).toEqual([]);
});

it('polls again soon after a short failure of the database, however often a lane has met it', async () => {
  expect((await createSimulation(runtime.load)(1_202_023)).faults).toEqual([]);
});

const calm = {
  poisons: [],
  kills: [],
  scripts: [],
  isOff: false,
  largeShare: 0,
  mailShare: 0,
  withdrawShare: 0,
  databaseOutages: [],
};

describe('in an outage of 130 seconds', async () => {
  const outages = [
    { at: 10_000, end: 70_000, kind: 'refused' },
    { at: 70_000, end: 140_000, kind: 'doubtful' },
  ];
  const fleet = {
    replicas: 1,
    order: 'connection',
    rate: 10,
    keys: 200,
    latencyMs: 1,
    wordings: { ECONNREFUSED: 'refused amqp://me:secret@broker', ECONNRESET: 'reset' },
  };
  const { faults, services } = await createSimulation(runtime.load)(1, {
    ...calm,
    ...fleet,
    outages,
    directAt: 170_000,
  });
  const [{ lines, gauges, waits }] = services;

  it('the log says when the backlog begins, changes and ends, and reminds of it each minute', () => {
    expect([faults, lines.map((line) => line.replace(/\d+/g, 'N'))]).toEqual([
      [],
      [
        "messages for 'items' on test cannot be sent for now, and wait in the outbox: refused amqp://me:***@broker",
        "messages for 'items' on test still wait: reset",
        "N messages for 'items' on test wait, the oldest for N s: reset",
        "N messages for 'items' on test wait, the oldest for N s: reset",
        "the backlog of messages for 'items' on test has ended, after about N s.",
      ],
    ]);
  });

  it("the relay's gauges rise and fall", () => {
    const read = (wanted) => gauges.filter(([name]) => name === wanted).map(([, value]) => value);
    expect(Math.max(...read('outbox_pending_seconds'))).toBeGreaterThan(120);
    expect(Math.max(...read('outbox_pending_count'))).toBeGreaterThan(1_000);
    expect([read('outbox_pending_seconds').at(-1) < 1, read('outbox_failed_count').at(-1)]).toEqual([true, 0]);
  });

  it('only the first send of a process, and those near the backlog, ask for one', () => {
    expect(waits.filter((at) => at < 10_000 || at > 150_000)).toEqual([0]);
  });
});

describe('a send without an answer', () => {
  const fleet = { ...calm, replicas: 2, order: 'connection', rate: 2, keys: 200, latencyMs: 1, directAt: 110_000 };

  it('is waited for while its client queues it, is reported, and opens no backlog', async () => {
    const outages = [{ at: 10_000, end: 100_000, kind: 'queued' }];
    const { faults, services } = await createSimulation(runtime.load)(1, { ...fleet, outages });
    const [{ lines, gauges, waits }] = services;
    expect([faults, waits.filter((at) => at > 10_000)]).toEqual([[], []]);
    expect(lines[0]).toContain('its client has not answered');
    expect(gauges.some(([name, value]) => name === 'outbox_pending_seconds' && value > 60)).toBe(true);
  });

  it('is recovered if later ones succeed', async () => {
    const { faults, services } = await createSimulation(runtime.load)(1, { ...fleet, outages: [], droppedNumber: 3 });
    expect(faults).toEqual([]);
    expect(services.flatMap(({ lines }) => lines).join()).toMatch(/recovered 'item.closed' \S+03,/);
  });

  it('is renewed for an hour at most, whoever has made it', async () => {
    const { Heartbeat } = runtime.load('./dispatch/recovery/heartbeat.js');
    const settings = runtime.load('./recovery/options.js').readSettings({ relay: 'none' });
    const heartbeat = new Heartbeat({ heldRows: new Map([['direct', true]]) });
    heartbeat.claimed.set('recovered', true);
    const renewedMs = { direct: 0, recovered: 0 };
    const extend = async (ids) => ids.forEach((id) => (renewedMs[id] += settings.beatMs));
    for (let at = 0; at < 7_200_000; at += settings.beatMs) await heartbeat.beat({ extend }, settings);
    expect(renewedMs).toEqual({ direct: 3_600_000, recovered: 3_600_000 });
  });
});

it('the backlogs of 200 destinations take turns, keep their order, and share their log lines', async () => {
  skipRerun();
  const fleet = { replicas: 1, order: 'connection', rate: 50, keys: 200, latencyMs: 25, hasManyDestinations: true };
  const outages = [{ at: 1_000, end: 21_000, kind: 'refused' }];
  const { faults, services } = await createSimulation(runtime.load)(1, {
    ...calm,
    ...fleet,
    outages,
    directAt: 31_000,
  });
  expect(faults).toEqual([]);
  expect(services[0].lines.filter((line) => line.includes('cannot be sent'))).toHaveLength(21);
});

it.each([100, 400])('a backlog ends under 100 requests a second, with a broker %i ms away', async (latencyMs) => {
  skipRerun();
  const fleet = { replicas: 2, order: 'connection', hasKeys: true, rate: 100, keys: 200, latencyMs };
  const outages = [{ at: 1_000, end: 5_000, kind: 'refused' }];
  const { faults, services } = await createSimulation(runtime.load)(1, {
    ...calm,
    ...fleet,
    outages,
    directAt: 35_000,
    mayOvertake: latencyMs > 250,
  });
  expect(faults).toEqual([]);
  expect(services.flatMap(({ waits }) => waits).filter((at) => at > 37_000)).toEqual([]);
});

/** Each takes one mechanism out of the engine. The seed is where the search for a failure begins. */
const mutations = [
  ['sends that start together', 'dispatch/recovery/lane', 'batchSize = 500', 'batchSize = 1', /^(order|end)/, 76],
  ['sends key by key', 'dispatch/recovery/send-rows', "order === 'connection'", 'true', /^order/, 2],
  ['the bound on bytes', 'dispatch/recovery/claim', /maxBatchBytes = \S+;/, 'maxBatchBytes = Infinity;', /^memory/, 33],
  [
    "a handler's wait for the end",
    'dispatch/recovery/hold',
    'return this.isShort &&',
    'return false &&',
    /^(end|order)/,
    135,
  ],
  [
    'the end of that wait in an outage',
    'dispatch/recovery/hold',
    'return this.isShort &&',
    'return true ||',
    /^wait/,
    1,
  ],
  ['asking after the end', 'dispatch/recovery/lane', /lingerMs = \S+;/, 'lingerMs = 0;', /^order/, 36],
  ['the end of a growing hold', 'dispatch/recovery/hold', 'if (sample === null)', 'if (true)', /^end/, 181],
  ['the witness', 'dispatch/recovery/lane', 'this.limit === 1', 'false', /^stall/, 15],
  [
    'the witness that goes alone',
    'dispatch/recovery/witness',
    /wasUnreached && .*\(headFault\)/,
    'false',
    /^stall/,
    56,
  ],
  [
    "trust after a witness's evidence",
    'dispatch/recovery/send-rows',
    /provenMs = \S+;/,
    'provenMs = 0;',
    /^(end|stall)/,
    15,
  ],
  [
    'a nack as an answer',
    'dispatch/recovery/send-rows',
    /if \(error instanceof \w+\.DestinationFull\)/,
    'if (false)',
    /^(stall|end)/,
    33,
  ],
  ['names left out of the wording', 'dispatch/recovery/backlog', '({ names }) => names', '() => []', /^wording/, 19],
  ['passing a silent row', 'dispatch/recovery/choose-rows', '< settings.freshClaimMs', '< Infinity', /^stall/, 18],
  ['a hold that only attempts renew', 'dispatch/recovery/lane', '|| isTried ||', '|| true ||', /^end/, 14],
  [
    'leaving out unknown types',
    'dispatch/recovery/lane',
    '? sendable :',
    "? [...sendable, 'unknown'] :",
    /^(stall|end)/,
    19,
  ],
  ["the client in a backlog's name", 'dispatch/recovery/backlog', 'client && `via', 'false && `via', /^client/, 0],
  ['withdrawing a failed entry', 'core/capture/ordered-sends', ', beforeFailedResult: beforeError', '', /^outcome/, 20],
  ["a direct publish's evidence", 'dispatch/recovery/backlog', 'publishedAt.set', 'publishedAt.has', /^failed/, 191],
];

it.each(mutations)('the simulation fails without %s', async (_, file, from, to, rule, start) => {
  skipRerun();
  const folder = createFolder();
  onTestFinished(() => rmSync(folder, { recursive: true }));
  cpSync(runtime.folder, folder, { recursive: true });
  const target = path.join(folder, `${file}.js`);
  const text = readFileSync(target, 'utf8');
  expect(text.replace(from, to)).not.toBe(text);
  writeFileSync(target, text.replace(from, to));
  const simulate = createSimulation(createRequire(path.join(folder, 'package.json')));
  let faults = [];
  let seed = start;
  for (; seed < start + 250 && !faults.some((fault) => rule.test(fault)); seed += 1)
    ({ faults } = await simulate(seed));
  expect(faults).toContainEqual(expect.stringMatching(rule));
});
