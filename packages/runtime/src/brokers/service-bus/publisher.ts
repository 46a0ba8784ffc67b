// The relay's publisher for Azure Service Bus.

import { ServiceBusClient } from '@azure/service-bus';
import type { ServiceBusMessage, ServiceBusSender, TokenCredential } from '@azure/service-bus';
import type { BrokerServer, CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { Connection } from '../shared/connection.js';
import { keyOf } from '../shared/message-key.js';
import { BrokerFault, reasonOf, requestTimeoutMs, within } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';
import { Gathering } from '../shared/request-batches.js';
import type { Answer, Outgoing } from '../shared/request-batches.js';
import { bytesOf, headersOf, optionsOf } from '../shared/stored-message.js';
import { serviceBusServerAt } from './client-server.js';

interface Sending extends Outgoing {
  readonly entity: string;
  readonly message: ServiceBusMessage;
}

interface Opened {
  readonly client: ServiceBusClient;
  readonly sender: ServiceBusSender;
}

const timeoutMs = 0.9 * requestTimeoutMs;

/** What the standard tier takes at once is 256 KB. */
const limits = { count: 1_000, bytes: 200_000 };

const messageFaults: readonly unknown[] = ['MessageSizeExceeded', 'MessagingEntityNotFound'];
const refusal = /^(?:InvalidOperation|InvalidField|Argument|ArgumentOutOfRange|PreconditionFailed|NotImplemented)Error/;

/**
 * Sends to Azure Service Bus queues and topics, in batches. With duplicate detection, a second copy within its window
 * is dropped.
 */
export class ServiceBusPublisher implements Publisher {
  private readonly entities = new Map<string, Connection<Opened>>();
  private readonly entitiesOfBroker = new Map<string, Set<string>>();
  private readonly gathering = new Gathering<Sending>({
    limits,
    isOrdered: ({ message }) => message.sessionId !== undefined,
    send: (items) => this.send(items),
  });

  private readonly address: string;
  private readonly credential: TokenCredential | undefined;

  /** A connection string, or a namespace such as `shop.servicebus.windows.net` with a credential of `@azure/identity`. */
  constructor(address: string, credential?: TokenCredential) {
    this.address = address;
    this.credential = credential;
  }

  server(): BrokerServer | undefined {
    return serviceBusServerAt(this.address);
  }

  /**
   * Each queue or topic backs off separately, because Service Bus reports a wrong key and one entity's missing
   * permission alike.
   */
  brokerOf(route: Route): string | null {
    return route.transport === 'service-bus' ? `service-bus:${route.entity}` : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'service-bus') throw new Error(`'${message.type}' does not go to Service Bus`);
    const { entity, properties, subject, isOrdered = false } = route;
    const body = Buffer.from(message.payload);
    const sessionId = isOrdered ? (keyOf(route.key, message) ?? message.id) : undefined;
    await this.gathering.add({
      entity,
      destination: `${entity} ${sessionId ?? ''}`, // a batch has one session
      bytes: body.length + 1_000,
      message: {
        body,
        messageId: message.id,
        contentType: 'application/json',
        applicationProperties: { ...properties, eventId: message.id },
        ...(subject === undefined ? {} : { subject }),
        ...(sessionId === undefined ? {} : { sessionId }),
      },
    });
  }

  /** The entities of a route wait together. */
  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'service-bus' ? brokerName(route) : null;
  }

  async publishCaptured(route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const { destination: entity, key = '' } = message.delivery;
    const broker = brokerName(route);
    this.entitiesOfBroker.set(broker, (this.entitiesOfBroker.get(broker) ?? new Set<string>()).add(entity));
    const body = bytesOf(message);
    const applicationProperties = headersOf(message.delivery) as Record<string, string>;
    // A batch has one session or partition key.
    await this.gathering.add({
      entity,
      destination: `${entity} ${key}`,
      bytes: body.length + 1_000,
      message: { ...optionsOf(message.delivery), body, applicationProperties },
    });
  }

  async reset(broker: string): Promise<void> {
    const entities = [broker.replace('service-bus:', ''), ...(this.entitiesOfBroker.get(broker) ?? [])];
    for (const entity of entities) await this.entities.get(entity)?.drop();
  }

  async close(): Promise<void> {
    await Promise.all([...this.entities.values()].map((connection) => connection.close()));
  }

  private async send(items: readonly Sending[]): Promise<readonly Answer[]> {
    const { sender } = await this.connectionOf(items[0]?.entity ?? '').get();
    const messages = items.map(({ message }) => message);
    try {
      // An array becomes a batch, whose size limit is lower than that of a single message.
      await within(
        timeoutMs,
        sender.sendMessages((messages.length === 1 ? messages[0] : undefined) ?? messages),
        'the confirmation of Service Bus',
      );
      return items.map((): null => null);
    } catch (error) {
      const reason = reasonOf(error);
      const isOfMessage =
        error instanceof TypeError ||
        messageFaults.includes((error as { code?: unknown }).code) ||
        refusal.test(reason);
      throw isOfMessage ? new Error(`Service Bus refused it: ${reason}`) : new BrokerFault(reason);
    }
  }

  private connectionOf(entity: string): Connection<Opened> {
    const known = this.entities.get(entity);
    if (known !== undefined) return known;
    const connection = new Connection<Opened>({ make: () => this.make(entity), end: ({ client }) => client.close() });
    this.entities.set(entity, connection);
    return connection;
  }

  /** Retries are off, because the relay does its own. */
  private make(entity: string): Opened {
    const { address, credential } = this;
    const options = { retryOptions: { maxRetries: 0, timeoutInMs: timeoutMs } };
    const client =
      credential === undefined
        ? new ServiceBusClient(address, options)
        : new ServiceBusClient(address, credential, options);
    return { client, sender: client.createSender(entity) };
  }
}

function brokerName({ destinations }: CapturedRoute): string {
  return `service-bus:${destinations.join(',')}`;
}
