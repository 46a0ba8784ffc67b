// The self-test's check that the inbox skips duplicates.

import { rejects } from 'assert';
import { randomUUID } from '../common/random-uuid.js';
import { withInbox } from '../inbox/with-inbox.js';
import { SqlNames } from '../store/shared/sql-names.js';
import { setLogger } from '../telemetry/logger.js';
import { expectEqual } from './kit.js';
import type { Checks } from './kit.js';
import { write } from './scope-write.js';
import { count, remove } from './tables.js';

export const table = new SqlNames('"').inbox;

export const checks: Checks = {
  async 'duplicate: a failed delivery can be repeated, and a copy is skipped'(context) {
    const options = { consumer: context.name, message: { eventId: randomUUID() }, database: () => context.database };
    const deliver = (error?: Error): Promise<void> =>
      withInbox(options, async () => {
        await write(context);
        if (error !== undefined) throw error;
      });
    // The failure and the copy are staged, so their log lines stay out of the report.
    setLogger({ warn: (): void => undefined, error: (): void => undefined });
    try {
      await rejects(deliver(new Error('on purpose')), /on purpose/);
      expectEqual({ rowsAfterFailure: await count(context, context.name) }, { rowsAfterFailure: 0 });
      await deliver();
      await deliver();
      expectEqual({ rows: await count(context, context.name) }, { rows: 1 });
    } finally {
      await remove(context, table, { consumer: context.name });
    }
  },
};
