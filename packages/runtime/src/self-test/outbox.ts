// The self-test's checks of commit, rollback and the scope of one write, and the sample handler that other suites reuse.

import { rejects } from 'assert';
import { settings } from '../common/settings.js';
import type { CapturedRoute } from '../message/delivery.js';
import { withOutbox } from '../scope/api.js';
import { capture } from '../core/capture/capture.js';
import { flushSendNotes } from '../core/sends/mark-sent.js';
import type { ScopeOptions } from '../core/state/options.js';
import { SqlNames } from '../store/shared/sql-names.js';
import { asyncBus, bus, expectEqual, withJoin } from './kit.js';
import type { Checks, Context } from './kit.js';
import { write } from './scope-write.js';
import { count, remove } from './tables.js';

const names = new SqlNames('"');

export const table = names.outbox;

/** A handler that saves a row and publishes an event. */
interface Handler {
  readonly route: CapturedRoute;
  run(stage: ScopeOptions['stage'], error?: Error): Promise<void>;
  /** Runs in the scope that a rewrite writes. `send` is the broker's client. */
  runInOneWrite(send: () => Promise<unknown>, error?: Error): Promise<void>;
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
          await write(context);
          capture(bus, { send: () => (sends += 1) }).send();
          if (error !== undefined) throw error;
        }),
      runInOneWrite: (send, error) =>
        withOutbox(
          { stage: 'dual-publish', events: [route], quiet: true, recover: true, idleMs: Infinity },
          async () => {
            await write(context);
            await capture(asyncBus, { send: () => send().then(() => (sends += 1)) }).send();
            if (error !== undefined) throw error;
          },
        ),
      outcome: async (status = 'pending') => ({
        rows: await count(context, context.name),
        events: await count(context, names.outbox, { ...own, status }),
        sends,
      }),
    };
    return check(handler, context).finally(() => remove(context, names.outbox, own));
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
  'scope of one write: the write and its event commit before the send, and a later error undoes nothing': withJoin(
    withHandler(async (handler) => {
      let atSend = {};
      // A send runs outside the scope, so it sees only what is committed.
      const send = async (): Promise<unknown> => (atSend = await handler.outcome());
      await rejects(handler.runInOneWrite(send, new Error('on purpose')), /on purpose/);
      await flushSendNotes();
      expectEqual(
        { atSend, after: await handler.outcome() },
        { atSend: { rows: 1, events: 1, sends: 0 }, after: { rows: 1, events: 1, sends: 1 } },
      );
    }),
  ),
};
