// An order while the broker is down.
import { setTimeout as sleep } from 'node:timers/promises';
import { detail } from './screen.mjs';

const HALF_OUTAGE_MS = 1_000;

/** Takes the broker down for two seconds, and places an order in the middle of them. */
export async function orderInOutage({ shop, broker }, name, cents) {
  await broker.whileDown(async () => {
    await sleep(HALF_OUTAGE_MS);
    if ((await shop.placeOrder(`${name.toLowerCase()}@shop.example`, cents)) === null) throw new Error(`${name} got no answer`);
    await sleep(HALF_OUTAGE_MS);
  });
  detail(`${name} got '201 Created', and the broker is up again`);
}
