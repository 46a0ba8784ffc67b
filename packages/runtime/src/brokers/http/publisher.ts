// The relay's publisher for webhooks.

import { URL } from 'url';
import type { OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { BrokerFault, reasonOf, requestTimeoutMs } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';

/** Statuses for authentication, timeouts and rate limits. The same message may succeed later. */
const serverFaults: readonly number[] = [401, 407, 408, 425, 429];

/**
 * Sends each message to a webhook. A 2xx status confirms it. 5xx, 401, 407, 408, 425 and 429 count as an outage, and
 * any other status rejects the message. Redirects are not followed.
 */
export class HttpPublisher implements Publisher {
  brokerOf(route: Route): string | null {
    return route.transport === 'http' ? new URL(route.url).origin : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'http') throw new Error(`'${message.type}' does not go to a webhook`);
    const response = await send(route, message);
    const text = await response.text().catch(() => '');
    if (response.ok) return;
    const reason = `${new URL(route.url).host} answered ${response.status} ${text.slice(0, 500)}`.trimEnd();
    if (response.status >= 500 || serverFaults.includes(response.status)) throw new BrokerFault(reason);
    throw new Error(reason);
  }

  /** There is nothing to reset: the HTTP client reconnects by itself. */
  reset(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    return Promise.resolve();
  }
}

async function send(route: Extract<Route, { transport: 'http' }>, message: OutboxMessage): Promise<Response> {
  const headers = new Headers({ 'content-type': 'application/json', ...route.headers, eventId: message.id });
  try {
    return await fetch(route.url, {
      method: route.method ?? 'POST',
      headers,
      body: message.payload,
      redirect: 'manual',
      signal: AbortSignal.timeout(requestTimeoutMs),
    });
  } catch (error) {
    throw new BrokerFault(reasonOf((error as { cause?: unknown }).cause ?? error));
  }
}
