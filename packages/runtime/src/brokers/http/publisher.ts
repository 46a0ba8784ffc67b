import { URL } from 'url';
import type { OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { BrokerFault, reasonOf, requestTimeoutMs } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';

/** Too early, too late, too much, or nobody let us in: the same message can pass later. */
const serverFaults: readonly number[] = [401, 407, 408, 425, 429];

/**
 * Sends each message to a webhook. 2xx confirms it. 5xx, and what says "not now" or "who are you", is the server's fault;
 * any other answer is the message's. A redirect is not followed: the request behind it would be another one.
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

  /** Each request finds a connection that works by itself. */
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
