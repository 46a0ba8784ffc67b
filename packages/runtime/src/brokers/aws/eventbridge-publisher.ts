// The relay's publisher for Amazon EventBridge.

import { EventBridgeClient, PutEventsCommand } from '@aws-sdk/client-eventbridge';
import type { EventBridgeClientConfig, PutEventsRequestEntry } from '@aws-sdk/client-eventbridge';
import type { CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { jsonLog } from '../../telemetry/relay-log.js';
import type { Log } from '../../telemetry/relay-log.js';
import type { Publisher } from '../shared/publisher.js';
import { Gathering } from '../shared/request-batches.js';
import type { Answer, Outgoing } from '../shared/request-batches.js';
import { bytesOf, optionsOf } from '../shared/stored-message.js';
import { EventBuses } from './eventbridge-bus-check.js';
import { RegionalClients } from './regional-clients.js';
import type { Address } from './regional-clients.js';
import { batchLimits, inTime, toAnswer, toAwsFault, toUnconfirmedFault } from './responses.js';

interface Sending extends Outgoing, Address<EventBridgeClient> {
  readonly entry: PutEventsRequestEntry;
}

/** Puts events on buses of Amazon EventBridge, up to ten in one request. The id of the event is in its detail. */
export class EventBridgePublisher implements Publisher {
  private readonly clients: RegionalClients<EventBridgeClient>;
  private readonly buses: EventBuses;
  private readonly gathering = new Gathering<Sending>({
    limits: batchLimits,
    isOrdered: () => false,
    send: (items) => this.send(items),
  });

  /** `config` is the configuration of the service's own client, if any. A captured row specifies its own region. */
  constructor(config: EventBridgeClientConfig = {}, log: Log = jsonLog) {
    this.clients = new RegionalClients((regional) => new EventBridgeClient({ maxAttempts: 2, ...config, ...regional }));
    this.buses = new EventBuses(log);
  }

  brokerOf(route: Route): string | null {
    return route.transport === 'eventbridge' ? 'eventbridge' : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'eventbridge') throw new Error(`'${message.type}' does not go to EventBridge`);
    const { source, detailType, bus = 'default', resources = [] } = route;
    const entry = {
      Source: source,
      DetailType: detailType,
      Detail: message.payload,
      EventBusName: bus,
      Resources: [...resources],
    };
    await this.gathering.add({
      ...this.clients.addressOf(bus),
      bytes: Buffer.byteLength(message.payload) + 1_000,
      entry,
    });
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'eventbridge' ? 'eventbridge' : null;
  }

  async publishCaptured(_route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const { destination, region, name = '' } = message.delivery;
    const detail = bytesOf(message);
    const entry = {
      // EventBridge would take the time of this request.
      ...(message.occurredAt === undefined ? {} : { Time: new Date(message.occurredAt) }),
      ...optionsOf(message.delivery),
      DetailType: name,
      Detail: detail.toString(),
      EventBusName: destination,
    };
    await this.gathering.add({ ...this.clients.addressOf(destination, region), bytes: detail.length + 1_000, entry });
  }

  /** There is nothing to reset: the HTTP client reconnects by itself. */
  reset(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.clients.destroy();
    return Promise.resolve();
  }

  /** The answers come in the order of the entries. */
  private async send(items: readonly Sending[]): Promise<readonly Answer[]> {
    const [first] = items;
    if (first === undefined) return [];
    const fault = await this.buses.check(first);
    if (fault !== null) return items.map(() => fault);
    try {
      const { Entries: entries = [] } = await first.client.send(
        new PutEventsCommand({ Entries: items.map(({ entry }) => entry) }),
        inTime(),
      );
      if (entries.length !== items.length) return items.map(toUnconfirmedFault);
      return entries.map(
        ({ EventId: id, ErrorCode: code, ErrorMessage: reason }) =>
          toAnswer(code, reason) ?? (id ? null : toUnconfirmedFault()),
      );
    } catch (error) {
      throw toAwsFault(error);
    }
  }
}
