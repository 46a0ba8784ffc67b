import { rmSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, expect, vi } from 'vitest';
import { countOf } from './join-table.js';
import { joined, placeRuntime } from './runtime.js';
import { createDatabase } from './server.js';

const bus = {
  transport: 'test',
  read: ({ args }, newId) => ({
    messages: [
      {
        id: newId(),
        payload: JSON.stringify(args[0]),
        delivery: { destination: 'items', name: args[1], encoding: 'json' },
      },
    ],
    args,
    result: undefined,
  }),
};
const events = [{ type: 'item.added', transport: 'test', destinations: ['items'] }];

export const failure = new Error('no stock');
export const ignore = () => undefined;

/** Gives the tests of a block a database with a joined pool. `open` returns that pool's object and what closes it. */
export function useJoinedPool({ orm, engine, url, tool = undefined, hasPostgresJs = false }, open) {
  const kit = {
    runtime: null,
    database: null,
    db: null,
    sent: [],
    scope: (work, options = {}) => kit.runtime.withOutbox({ stage: 'dual-publish', events, ...options }, work),
    publish: (id, name?: string) =>
      kit.runtime.capture(bus, { send: ({ id }) => kit.sent.push(id) }).send({ id }, name),
    /** The early commits since the test began. */
    earlyCommits: (reason = '') =>
      countOf(kit.runtime, 'early_commits', reason) - countOf(before, 'early_commits', reason),
    async state() {
      const idOf = ({ payload }) => (typeof payload === 'string' ? JSON.parse(payload) : payload).id;
      return {
        items: (await kit.database.rows('items')).map(({ id }) => id).filter((id) => id !== 'seed'),
        stored: (await kit.database.rows('outbox')).map(idOf).sort(),
        sent: [...kit.sent].sort(),
      };
    },
    /** Each id has its row, its event and its send, and nothing else is there. */
    expectOnly: async (...ids) => expect(await kit.state()).toEqual({ items: ids, stored: ids, sent: ids }),
    amount: async () => (await kit.database.rows('items')).find(({ id }) => id === 'seed').amount,
  };
  let [close, before, limits] = [null, null, null];
  beforeAll(async () => {
    kit.runtime = joined(placeRuntime(orm, engine, tool, hasPostgresJs));
    kit.database = await createDatabase(engine, url);
    limits = { ...kit.runtime.limits };
    ({ db: kit.db, close } = await open(kit));
  });
  afterAll(async () => {
    await close();
    await kit.database.drop();
    rmSync(kit.runtime.folder, { recursive: true });
  });
  beforeEach(async () => {
    const metrics = kit.runtime.scopeMetrics();
    before = { scopeMetrics: () => metrics };
    kit.sent.length = 0;
    vi.spyOn(console, 'warn').mockImplementation(ignore);
    await kit.database.reset();
  });
  afterEach(async () => {
    await kit.runtime.flushSendNotes();
    Object.assign(kit.runtime.limits, limits);
    vi.restoreAllMocks();
    expect(await kit.database.openTransactions()).toBe(0);
  });
  return kit;
}

export function times(count, make) {
  return Promise.all(Array.from({ length: count }, (_, at) => make(at)));
}
