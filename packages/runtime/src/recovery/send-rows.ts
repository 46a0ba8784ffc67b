// Sends the claimed rows of one route, in their order.
import { isDeepStrictEqual } from 'util';
import { allows } from '../delivery.js';
import type { CapturedRoute, Delivery } from '../delivery.js';
import { decryptColumn } from '../payload-cipher.js';
import { findClients } from '../recover-with.js';
import type { OpenClient } from '../recover-with.js';
import { BrokerFault, reasonOf, within } from '../relay/publisher.js';
import type { CapturedOutboxMessage, Publisher } from '../relay/publisher.js';
import { withTracedHeaders } from '../relay/traced-route.js';
import { untraced } from '../trace-context.js';
import { isOutage } from './backlog.js';
import type { RecoveredRoute } from './routes.js';
import type { Obstacle, RecoveredRow, Resender } from './types.js';

/** Learns what becomes of each row. */
export interface Outcomes {
  /** True ends the batch before the next row. */
  shouldStop(): boolean;
  onSent(row: RecoveredRow): void;
  /** The message is at fault, and not the broker. */
  onRejected(row: RecoveredRow, reason: string): void;
}

const publishTimeoutMs = 10_000;

/** Resolves to the reason why the rows without an outcome were not sent, or to null. It never rejects. */
export async function sendRows(
  recovered: RecoveredRoute,
  rows: readonly RecoveredRow[],
  outcomes: Outcomes,
): Promise<Obstacle | null> {
  const { route, way } = recovered;
  const waiting = new Map<RecoveredRow, CapturedOutboxMessage>();
  for (const row of rows) {
    try {
      waiting.set(row, toMessage(route, row));
    } catch (error) {
      outcomes.onRejected(row, reasonOf(error));
    }
  }
  let outage: string | null = null;
  const sendThrough = async (resender: Resender, client: unknown): Promise<void> => {
    if (client === null || client === undefined) outage = 'its client is not connected yet';
    else
      for (const [row, message] of Array.from(waiting)) {
        if (outcomes.shouldStop()) return;
        try {
          if ((await resender.fits?.(client, message)) === false) continue;
          await untraced(() => resender.send(client, message, route));
          outcomes.onSent(row);
        } catch (error) {
          outage = reasonOf(error);
          if ('client' in way ? isOutage(recovered, error) : error instanceof BrokerFault) return;
          outcomes.onRejected(row, outage);
          outage = null;
        }
        waiting.delete(row);
      }
  };
  const resender = 'client' in way ? way.resender : throughPublisher;
  const clients = 'client' in way ? findClients(way.client) : [openPublisher(way.publisher)];
  if (await areAmbiguous(clients, resender)) {
    const reason = 'several different clients have its name. Give each its own in recoverWith and recoverRoute';
    return { reason, isOutage: false };
  }
  for (const open of clients) {
    if (waiting.size === 0 || outcomes.shouldStop()) return null;
    await attempt(open, (client) => sendThrough(resender, client)).catch((error: unknown) => {
      outage = reasonOf(error).replace('The outbox relay does not start: ', '');
    });
  }
  const [left] = Array.from(waiting.values());
  if (left === undefined || outcomes.shouldStop()) return null;
  return {
    reason: outage ?? `this process has no client for '${left.delivery.destination}'`,
    isOutage: outage !== null,
  };
}

/** Also waits for a send that `open` has not awaited. */
async function attempt(open: OpenClient, use: (client: unknown) => Promise<void>): Promise<void> {
  let sending = Promise.resolve();
  try {
    await open((client) => (sending = sending.then(() => use(client))));
  } finally {
    await sending;
  }
}

async function areAmbiguous(clients: readonly OpenClient[], resender: Resender): Promise<boolean> {
  if (resender.identify === undefined || clients.length < 2) return false;
  const found: unknown[] = [];
  const collect = (client: unknown): Promise<void> =>
    Promise.resolve(void (client && found.push(resender.identify?.(client))));
  for (const open of clients) await attempt(open, collect).catch((): undefined => undefined);
  return found.some((each) => !isDeepStrictEqual(each, found[0]));
}

const throughPublisher: Resender = {
  send: (publisher, message, route) =>
    within(
      publishTimeoutMs,
      Promise.resolve((publisher as Required<Publisher>).publishCaptured(route, message)),
      'A send',
    ),
};

/** It is closed after each batch, so that it does not keep the process from ending. */
function openPublisher(create: () => Publisher): OpenClient {
  return async (send) => {
    const publisher = create();
    await send(publisher);
    await publisher.close();
  };
}

function toMessage(route: CapturedRoute, row: RecoveredRow): CapturedOutboxMessage {
  const stored = JSON.parse(decryptColumn(row.storedDelivery ?? 'null')) as Delivery | null;
  if (typeof stored?.destination !== 'string') throw new Error("The row has no delivery with a 'destination'.");
  if (!allows(route, stored.destination))
    throw new Error(`The route of '${row.type}' does not allow the destination '${stored.destination}'.`);
  const { id, type, aggregateId, payload, traceparent } = row;
  const occurredAt = Date.now() - row.ageSeconds * 1_000;
  const message = { id, type, aggregateId, payload: decryptColumn(payload), occurredAt, lastError: row.note };
  return { ...message, isRecovered: true, delivery: withTracedHeaders(route, stored, traceparent, message.payload) };
}
