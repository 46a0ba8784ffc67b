import { expectEqual } from '../check/kit.js';
import type { Checks } from '../check/kit.js';
import { table as outbox, withHandler } from '../check/outbox.js';
import type { Log } from './log.js';
import { RelayMetrics } from './metrics.js';
import { openDatabase } from './check-database.js';
import { readRelayOptions } from './options.js';
import type { Publisher } from './publisher.js';
import { Relay } from './relay.js';

export const table = outbox;

const done = (): Promise<void> => Promise.resolve();

export const checks: Checks = {
  // A relay claims only the types that it has routes for, so this one leaves the service's rows alone.
  'relay: a stored event is published and marked as sent': withHandler(async (handler, { url }) => {
    await handler.run('outbox-only');
    expectEqual(await handler.outcome(), { rows: 1, events: 1, sends: 0 });
    let published = 0;
    const errors: unknown[] = [];
    const publisher: Publisher = {
      brokerOf: (): null => null,
      brokerOfCaptured: () => 'check',
      publishCaptured() {
        published += 1;
        void relay.stop();
        return done();
      },
      publish: done,
      reset: done,
      close: done,
    };
    const log: Log = (_level, event, fields) => {
      if (!event.endsWith('-fault')) return;
      errors.push(fields);
      void relay.stop();
    };
    const options = readRelayOptions({ OUTBOX_CUT_OVER_AT: '2000-01-01T00:00:00Z', OUTBOX_TIME_LIMIT_MS: '30000' });
    const { database, close } = await openDatabase(url);
    const own = { routes: {}, capturedRoutes: [handler.route], publishers: [publisher] };
    const relay: Relay = new Relay({ ...own, database, options, metrics: new RelayMetrics(), log });
    await relay.start().finally(close);
    const { events: marked } = await handler.outcome('sent');
    expectEqual({ published, marked, errors }, { published: 1, marked: 1, errors: [] });
  }),
};
