// The self-test's check that recovery sends an event after a simulated outage.

import { settings } from '../common/settings.js';
import { recoverWith } from '../dispatch/recovery/recover-with.js';
import { recoverRoute } from '../dispatch/recovery/routes.js';
import { startRecovery } from '../dispatch/recovery/start.js';
import { SqlNames } from '../store/shared/sql-names.js';
import { setLogger } from '../telemetry/logger.js';
import { expectEqual, withJoin } from './kit.js';
import type { Check, Checks } from './kit.js';
import { table as outbox, withHandler } from './outbox.js';
import { createTableLike, dropTable } from './tables.js';

export const table = outbox;

const patienceMs = 30_000;

/** Recovery purges old rows of any type, so it gets an empty table of the outbox's shape. It keeps that name until the process ends. */
function withOwnOutbox(check: Check): Check {
  return async (context) => {
    Object.assign(settings, { outbox: `${context.name}_events` });
    const own = new SqlNames('"').outbox;
    await createTableLike(context, own, outbox);
    await check(context).finally(() => dropTable(context, own));
  };
}

const recoversAfterOutage = withHandler(async (handler, { name }) => {
  // Only `recoverOnce` sends here. Recovery takes over no send if NODE_ENV is 'test'.
  Object.assign(process.env, { OUTBOX_RECOVERY: 'off', OUTBOX_RECOVERY_GRACE_MS: '100', NODE_ENV: 'production' });
  // The outage is staged, so its warning would only alarm.
  setLogger({ warn: (): void => undefined, error: (): void => undefined });
  let recovered = 0;
  const recoverOnce = startRecovery({ relay: 'none' });
  recoverWith(name, (send) => send({}));
  recoverRoute(handler.route, { client: name, resender: { send: () => Promise.resolve((recovered += 1)) } });
  const outage = Object.assign(new Error('The check has no broker, on purpose.'), { code: 'ECONNREFUSED' });
  await handler.runInOneWrite(() => Promise.reject(outage));
  expectEqual(await handler.outcome(), { rows: 1, events: 1, sends: 0 });
  const deadline = Date.now() + patienceMs;
  while ((await recoverOnce()) === 0 && Date.now() < deadline) await new Promise((resolve) => setTimeout(resolve, 50));
  const { events: marked } = await handler.outcome('sent');
  expectEqual({ recovered, marked }, { recovered: 1, marked: 1 });
});

export const checks: Checks = {
  'recovery: an outage fails no handler, and its event is sent afterwards': withJoin(
    withOwnOutbox(recoversAfterOutage),
  ),
};
