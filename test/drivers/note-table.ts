import { describe, expect, it, vi } from 'vitest';
import type { Bus } from '../../packages/runtime/src/core/capture/capture.js';
import type * as LegacySend from '../../packages/runtime/src/brokers/direct-publish.js';
import type { Kit } from './inbox-table.js';

const [sent, notConfirmed] = ['legacy publish: sent', 'legacy publish: not confirmed'];
const down = new Error('the broker is down');

/** The tests of the notes on rows at dual-publish that the driver of every ORM has to pass. */
export function describeNotes(kit: () => Kit, bus: Bus): void {
  const notes = async (): Promise<unknown> => {
    await kit().runtime.flushSendNotes();
    const textOf = (payload: unknown): string =>
      ((typeof payload === 'string' ? JSON.parse(payload) : payload) as { text: string }).text;
    const rows = await kit().database.rows('outbox');
    expect(rows.filter(({ status }) => status !== 'pending')).toEqual([]);
    return Object.fromEntries(rows.map((row) => [textOf(row['payload']), row['last_error']]));
  };
  const broker = { send: (text: string) => (text.startsWith('up') ? Promise.resolve() : Promise.reject(down)) };

  describe('the note of a legacy send', () => {
    it('is on the rows whose send succeeded, and on no other', async () => {
      const { runtime, queries, scope } = kit();
      const work = async (): Promise<void> => {
        await queries.insert('a');
        for (const text of ['up 1', 'down', 'up 2']) await runtime.capture(bus, broker).send(text);
      };
      await expect(scope(work)).rejects.toBe(down);
      expect(await notes()).toEqual({ 'up 1': sent, down: notConfirmed, 'up 2': sent });
    });

    it('follows the client in a block that hides a failure or skips the send; an older block leaves none', async () => {
      const { runtime, queries, scope } = kit();
      const { noteSend } = runtime.load<typeof LegacySend>('./legacy-send.js');
      const publish = (text: string, notesSend: boolean): Promise<void> =>
        runtime.captureCall(bus, { method: 'send', args: [text], notesSend }, async (...args) => {
          if (text !== 'up, skipped') await (notesSend ? noteSend(broker) : broker).send(...args).catch(vi.fn());
        });
      await scope(async () => {
        await queries.insert('a');
        for (const text of ['up', 'down', 'up, skipped']) await publish(text, true);
        await publish('up, older', false);
      });
      expect(await notes()).toEqual({ up: sent, down: notConfirmed, 'up, skipped': notConfirmed, 'up, older': null });
    });
  });
}
