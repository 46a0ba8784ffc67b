import { randomUUID } from 'node:crypto';
import { mkdtempSync, utimesSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { compareCalls } from '../../src/prove/compare.js';
import { readTrace } from '../../src/prove/read-trace.js';
import { crashFile } from '../../src/prove/record.js';
import type { Kit } from './inbox-table.js';

const ignore = () => undefined;

/** `OUTBOX_SCOPES` and `OUTBOX_TRACE`, for every ORM. */
export function describeSwitches(kit: () => Kit) {
  async function traced(scopes, work) {
    const folder = mkdtempSync(path.join(kit().runtime.folder, 'trace-'));
    Object.assign(process.env, { OUTBOX_SCOPES: scopes, OUTBOX_TRACE: folder });
    await work(folder);
    return readTrace(folder);
  }

  describe('the switches of prove', () => {
    beforeEach(() => void vi.spyOn(console, 'warn').mockImplementation(ignore));
    afterEach(() => void Object.assign(process.env, { OUTBOX_SCOPES: '', OUTBOX_TRACE: '' }));

    it('traces the same steps with a scope and without, and none of their values', async () => {
      const { scope, add, queries, state } = kit();
      const calls = (name) => async () => {
        const place = (id) => scope(async () => [await add(id), await queries.count()], { stage: 'outbox-only' });
        await Promise.all([place(`${name}a`), place(`${name}b`)]);
        await scope(() => queries.transaction?.((insert) => add(`${name}c`, insert)) ?? add(`${name}c`));
        await scope(() => add('seed')).catch(ignore);
      };
      const off = await traced('off', calls('quince'));
      expect(await state()).toMatchObject({ stored: [], sent: ['quincea', 'quinceb', 'quincec'] });
      const on = await traced('on', calls('medlar'));
      expect(compareCalls(off, on)).toEqual([]);
      for (const records of [off, on]) {
        expect(records.map(({ statements }) => statements.filter(({ isWrite }) => isWrite).length)).toEqual([
          1, 1, 1, 1,
        ]);
        expect(records[0].statements.at(-1).isWrite).toBe(false);
        expect(records[3].statements.at(-1).hasFailed).toBe(true);
        expect(JSON.stringify(records)).not.toMatch(/quince|medlar|seed/);
      }
      expect(off[0]).toMatchObject({ transactionMs: null, messages: [{ isSent: true, isStored: false }] });
      expect(on[0]).toMatchObject({ transactionMs: expect.any(Number), messages: [{ isSent: false, isStored: true }] });
    });

    it('drops a send only while the file of a crash pass is fresh, and reads its row back', async () => {
      const { scope, add, state } = kit();
      const records = await traced('on', async (folder) => {
        writeFileSync(path.join(folder, crashFile), '[]');
        await scope(() => add('a'));
        await scope(() => add('b'), { events: [{ type: 'item.added', transport: 'test', destinations: ['other'] }] });
        utimesSync(path.join(folder, crashFile), new Date(), new Date(Date.now() - 60_000));
        await scope(() => add('c'));
      });
      expect(records.map(({ messages }) => messages[0].row)).toEqual(['deliverable', 'refused', undefined]);
      expect(await state()).toMatchObject({ stored: ['a', 'b', 'c'], sent: ['c'] });
    });

    it('switches off only the named event, and no inbox', async () => {
      const { scope, add, queries, runtime, state } = kit();
      process.env.OUTBOX_SCOPES = 'off:item.sold, item.added';
      const inbox = { consumer: 'billing', message: { eventId: randomUUID() }, database: () => queries.roots[0] };
      for (const id of ['a', 'x']) await runtime.withInbox(inbox, () => scope(() => add(id), { stage: 'outbox-only' }));
      const events = [{ type: 'item.moved', transport: 'test', destinations: ['items'] }];
      await scope(async () => [await add('b'), await scope(() => add('c'))], { events });
      expect(await state()).toEqual({ items: ['a', 'b', 'c'], stored: ['b'], sent: ['a', 'b', 'c'] });
      expect(runtime.scopeMetrics()).toContain('outbox_scopes_off_total{scope="item.added"}');
      const logged = ['item.sold, item.added', "'item.added' is off", "'item.moved' stays on"];
      expect(console.warn.mock.calls).toEqual(logged.map((text) => [expect.stringContaining(text)]));
    });
  });
}
