// The self-test's checks of the explicit form. Like that form, they import nothing of the scope.

import { rejects } from 'assert';
import { settings } from '../common/settings.js';
import { capture } from '../core/capture/capture.js';
import { flushSendNotes } from '../core/sends/mark-sent.js';
import { outboxEvent, transaction } from '../explicit/outbox-event.js';
import { registerDatabase } from '../explicit/register.js';
import type { Transaction } from '../store/shared/database.js';
import { SqlNames } from '../store/shared/sql-names.js';
import { asyncBus, expectEqual } from './kit.js';
import type { Check, Checks, Context } from './kit.js';
import { count, insert, remove } from './tables.js';

export const table = new SqlNames('"').outbox;

/** Runs a handler that saves a row and stores an event, and compares what is committed at its send and at its end. */
function checkHandler(error: Error | null, expected: object): Check {
  return async (context: Context) => {
    const { name } = context;
    const database = registerDatabase(context.database);
    const own = { [settings.columns.messageType]: name };
    const countCommitted = async (): Promise<object> => ({
      rows: await count(context, name),
      events: await count(context, table, own),
    });
    const sends: object[] = [];
    const client = { send: async () => sends.push(await countCommitted()) };
    const event = outboxEvent({ type: name, transport: 'check', destinations: ['check'] });
    try {
      const saved = transaction(database, async (handle: unknown) => {
        await insert(database, name, handle as Transaction);
        await event.store(handle, () => capture(asyncBus, client).send());
        if (error !== null) throw error;
      });
      await (error === null ? saved : rejects(saved, error));
      await event.send();
      await flushSendNotes();
      expectEqual({ sends, after: await countCommitted() }, expected);
    } finally {
      await remove(context, table, own);
    }
  };
}

export const checks: Checks = {
  'explicit commit: the write and its event commit before the send': checkHandler(null, {
    sends: [{ rows: 1, events: 1 }],
    after: { rows: 1, events: 1 },
  }),
  'explicit rollback: a transaction that fails stores and sends nothing': checkHandler(new Error('on purpose'), {
    sends: [],
    after: { rows: 0, events: 0 },
  }),
};
