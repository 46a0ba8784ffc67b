import { EventBridgeClient, PutEventsCommand } from '@aws-sdk/client-eventbridge';
import type { EventBridgeClientConfig, PutEventsRequestEntry } from '@aws-sdk/client-eventbridge';
import type { CapturedRoute } from '../delivery.js';
import type { Route } from '../route-types.js';
import { batchLimits, inTime, toAnswer, toAwsFault, toUnconfirmedFault } from './aws-answers.js';
import { bytesOf, optionsOf } from './captured.js';
import { EventBuses } from './eventbridge-buses.js';
import { Gathering } from './gathering.js';
import type { Answer, Outgoing } from './gathering.js';
import { jsonLog } from './log.js';
import type { Log } from './log.js';
import type { CapturedOutboxMessage, OutboxMessage, Publisher } from './publisher.js';

interface Sending extends Outgoing {
  readonly entry: PutEventsRequestEntry;
}

/** Puts events on buses of Amazon EventBridge, up to ten by one request. The id of the event is in its detail. */
export class EventBridgePublisher implements Publisher {
  private readonly client: EventBridgeClient;
  private readonly buses: EventBuses;
  private readonly gathering = new Gathering<Sending>({
    limits: batchLimits,
    isOrdered: () => false,
    send: (items) => this.send(items),
  });

  /** What the service gives to its own client, if anything: region and credentials are in the environment. */
  constructor(config: EventBridgeClientConfig = {}, log: Log = jsonLog) {
    this.client = new EventBridgeClient({ maxAttempts: 2, ...config });
    this.buses = new EventBuses(this.client, log);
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
    await this.gathering.add({ destination: bus, bytes: Buffer.byteLength(message.payload) + 1_000, entry });
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'eventbridge' ? 'eventbridge' : null;
  }

  async publishCaptured(_route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const { destination, name = '' } = message.delivery;
    const detail = bytesOf(message);
    const entry = {
      ...optionsOf(message.delivery),
      DetailType: name,
      Detail: detail.toString(),
      EventBusName: destination,
    };
    await this.gathering.add({ destination, bytes: detail.length + 1_000, entry });
  }

  /** Each request finds a connection that works by itself. */
  reset(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    this.client.destroy();
    return Promise.resolve();
  }

  /** The answers come in the order of the entries. */
  private async send(items: readonly Sending[]): Promise<readonly Answer[]> {
    const fault = await this.buses.check(items[0]?.destination ?? 'default');
    if (fault !== null) return items.map(() => fault);
    try {
      const { Entries: entries = [] } = await this.client.send(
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
