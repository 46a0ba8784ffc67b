import { rejects } from 'assert';
import { capture } from '../capture.js';
import type { Bus } from '../capture.js';
import { settings } from '../current-settings.js';
import type { CapturedRoute } from '../delivery.js';
import { withOutbox } from '../scope.js';
import type { ScopeOptions } from '../scope.js';
import { SqlNames } from '../sql-names.js';
import { expectEqual } from './kit.js';
import type { Checks, Context } from './kit.js';
import { count, remove } from './tables.js';

export const table = new SqlNames('"').outbox;

/** It has no broker, and no relay of the service has a route for its messages. */
const bus: Bus = {
  transport: 'check',
  read({ args }, newId) {
    const id = newId();
    const payload = JSON.stringify({ eventId: id });
    return { messages: [{ id, payload, delivery: { destination: 'check', encoding: 'json' } }], args, result: 0 };
  },
};

/** A handler that saves a row and publishes an event. */
interface Handler {
  readonly route: CapturedRoute;
  run(stage: ScopeOptions['stage'], error?: Error): Promise<void>;
  outcome(status?: string): Promise<{ rows: number; events: number; sends: number }>;
}

/** Removes the handler's events after the check. */
export function withHandler(check: (handler: Handler, context: Context) => Promise<void>): Checks[string] {
  return (context) => {
    const route = { type: context.name, transport: 'check', destinations: ['check'] };
    const own = { [settings.columns.messageType]: context.name };
    let sends = 0;
    const handler: Handler = {
      route,
      run: (stage, error) =>
        withOutbox({ stage, events: [route] }, async () => {
          await context.write();
          capture(bus, { send: () => (sends += 1) }).send();
          if (error !== undefined) throw error;
        }),
      outcome: async (status = 'pending') => ({
        rows: await count(context, context.name),
        events: await count(context, table, { ...own, status }),
        sends,
      }),
    };
    return check(handler, context).finally(() => remove(context, table, own));
  };
}

export const checks: Checks = {
  'commit: the write and its event are stored, and the event is sent': withHandler(async (handler) => {
    await handler.run('dual-publish');
    expectEqual(await handler.outcome(), { rows: 1, events: 1, sends: 1 });
  }),
  'rollback: a handler that throws stores and sends nothing': withHandler(async (handler) => {
    await rejects(handler.run('dual-publish', new Error('on purpose')), /on purpose/);
    expectEqual(await handler.outcome(), { rows: 0, events: 0, sends: 0 });
  }),
};
