// The self-test's check that the relay publishes a stored event.

import type { Publisher } from '../brokers/shared/publisher.js';
import { readRelayOptions } from '../dispatch/relay/read-options.js';
import { Relay } from '../dispatch/relay/relay.js';
import type { Log } from '../telemetry/relay-log.js';
import { RelayMetrics } from '../telemetry/relay-metrics.js';
import { expectEqual } from './kit.js';
import type { Checks } from './kit.js';
import { table as outbox, withHandler } from './outbox.js';
import { openDatabase } from './relay-database.js';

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
