// The relay's publisher for Nest's `ClientProxy`.

import { ClientKafka, ClientMqtt, ClientNats, ClientProxy, MqttRecord, MqttRecordBuilder } from '@nestjs/microservices';
import { lastValueFrom } from 'rxjs';
import type { BrokerServer, CapturedRoute, FindDependency } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { jsonLog } from '../../telemetry/relay-log.js';
import { BrokerFault, DestinationFull, reasonOf, within } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';
import { nestServerOf } from './client-server.js';
import { enableConfirms } from './confirms.js';
import { deliver, MessageRejected } from './pending-emit.js';
import { toCapturedEmit } from './stored-message.js';
import type { CapturedEmit } from './stored-message.js';
import { withStoredOutput } from './serialized.js';

type NestRoute = Extract<Route, { transport: 'nest' }>;

interface Sending extends CapturedEmit {
  readonly broker: string;
  readonly isMandatory: boolean;
}

const connectTimeoutMs = 5_000;

/** The error texts of a lost connection in these clients and their drivers. `connectionCodes` covers errors with a `code`. */
const connectionWords =
  /connection|connect |channel (?:closed|ended)|channel is (?:closed|closing)|socket|disconnect|client (?:closed|ended)|offline|broker/i;
const connectionCodes = /^(?:ECONN|EPIPE|ETIMEDOUT|ENOTFOUND|EHOST|ENET|EAI_|CONNECTION|TIMEOUT|DISCONNECT)/;

/**
 * Publishes through the service's own `ClientProxy`, so with its transport, options and serializer.
 *
 * Whatever the client's options say, RabbitMQ has to confirm a persistent message that a queue took, MQTT has to acknowledge
 * it at QoS 1 or higher, and Kafka has to acknowledge it from all in-sync replicas. Redis, NATS, TCP and custom transports
 * confirm nothing: a message can be lost there.
 */
export class NestPublisher implements Publisher {
  private readonly clients = new Map<string, ClientProxy>();
  /** Those that a route has made for the relay. */
  private readonly own = new Set<ClientProxy>();
  private readonly warned = new Set<ClientProxy>();

  private readonly find: (token: NestRoute['client']) => unknown;

  /** `find` resolves an injection token. */
  constructor(find: (token: NestRoute['client']) => unknown) {
    this.find = find;
  }

  brokerOf(route: Route): string | null {
    return route.transport === 'nest' ? this.register(route.client) : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'nest') throw new Error(`'${message.type}' does not go through a Nest client`);
    const data: unknown = route.body === 'text' ? message.payload : JSON.parse(message.payload);
    await this.send(
      {
        broker: brokerName(route.client),
        pattern: route.pattern,
        data,
        eventId: message.id,
        isMandatory: route.options?.mandatory ?? true,
      },
      message,
    );
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    if (route.transport !== 'nest') return null;
    if (route.findClient !== undefined) return this.registerFound(route, route.findClient);
    if (route.client === undefined)
      throw new Error("the route has no 'client': set it to the injection token of the ClientProxy.");
    return this.register(route.client);
  }

  server(route: CapturedRoute): BrokerServer | undefined {
    return nestServerOf(this.clients.get(capturedBrokerName(route)));
  }

  async publishCaptured(route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    await this.send(
      {
        ...(await toCapturedEmit(message)),
        broker: capturedBrokerName(route),
        isMandatory: route.options?.mandatory ?? true,
      },
      message,
    );
  }

  private register(token: NestRoute['client']): string {
    const name = brokerName(token);
    const client = this.clients.get(name) ?? this.find(token);
    if (!isClient(client)) throw new Error(`the provider '${String(token)}' is not a ClientProxy.`);
    this.clients.set(name, client);
    return name;
  }

  private registerFound({ type }: CapturedRoute, findClient: NonNullable<CapturedRoute['findClient']>): string {
    const client = findClient(this.find as FindDependency);
    if (!isClient(client)) throw new Error("the route's 'findClient' does not return a ClientProxy.");
    this.clients.set(brokerName(type), client);
    // A client connects on first use, so making a second one costs nothing.
    if (findClient(this.find as FindDependency) !== client) {
      this.own.add(client);
      // In the group for replies it would take partitions away from the service.
      if (client instanceof ClientKafka) Reflect.set(client, 'producerOnlyMode', true);
    }
    return brokerName(type);
  }

  private async send(sending: Sending, message: OutboxMessage): Promise<void> {
    const client: ClientProxy | undefined = this.clients.get(sending.broker);
    if (client === undefined) throw new Error(`no client for '${message.type}'`);
    await this.connect(client);
    try {
      await this.emit(client, sending, message);
    } catch (error) {
      if (error instanceof MessageRejected || error instanceof DestinationFull) throw error;
      if (isConnectionError(error)) throw new BrokerFault(reasonOf(error));
      await this.connect(client); // throws a `BrokerFault` if the connection was lost meanwhile
      throw error;
    }
  }

  /** The clients reconnect by themselves; Kafka's remembers a failed first connection permanently, unless it is closed. */
  async reset(broker: string): Promise<void> {
    const client = this.clients.get(broker);
    if (client instanceof ClientKafka) await client.close();
  }

  /** The application closes the other clients. */
  async close(): Promise<void> {
    for (const client of Array.from(this.own)) await client.close();
  }

  private async emit(
    client: ClientProxy,
    { broker, pattern, data, eventId, isMandatory }: Sending,
    { id, traceparent, delivery }: OutboxMessage,
  ): Promise<void> {
    const given = toData(client, data, typeof eventId === 'string' ? eventId : id);
    const sent = delivery === undefined ? given : withStoredOutput(client, given, delivery);
    const emit = (): Promise<unknown> =>
      lastValueFrom(client.emit<unknown, unknown>(pattern, sent), { defaultValue: undefined });
    if (await enableConfirms(client)) {
      const { trace } = Object(delivery) as { readonly trace?: object };
      await deliver({ id, headers: { eventId, ...(traceparent ? { traceparent } : {}), ...trace }, isMandatory }, emit);
      return;
    }
    if (!this.warned.has(client)) {
      this.warned.add(client);
      jsonLog('warn', 'unconfirmed-transport', {
        broker,
        meaning: 'rows are marked sent without proof that a broker has stored the message',
      });
    }
    await emit();
    if (client instanceof ClientNats) await flush(client);
  }

  private async connect(client: ClientProxy): Promise<void> {
    try {
      await within(connectTimeoutMs, Promise.resolve(client.connect()), 'connecting to the broker');
    } catch (error) {
      throw new BrokerFault(error === undefined ? 'the broker closed the connection' : reasonOf(error));
    }
  }
}

function isClient(value: unknown): value is ClientProxy {
  return value instanceof ClientProxy;
}

function brokerName(token: NestRoute['client']): string {
  return `nest:${typeof token === 'function' ? token.name : String(token)}`;
}

function capturedBrokerName({ type, client, findClient }: CapturedRoute): string {
  return brokerName(findClient === undefined ? (client ?? '') : type);
}

/** The body that the direct publish sent. For MQTT it is wrapped in a record that carries the id. */
function toData(client: ClientProxy, body: unknown, id: string): unknown {
  const serializer = client['serializer'].constructor.name; // one of the project's own may not know Nest's records
  if (client instanceof ClientMqtt && serializer === 'MqttRecordSerializer' && !(body instanceof MqttRecord)) {
    const properties = { userProperties: { eventId: id } };
    return new MqttRecordBuilder(body).setProperties(properties).build();
  }
  return body;
}

/** On a connected client, `connect` returns the NATS connection. `unwrap` exists only since Nest 11. */
async function flush(client: ClientNats): Promise<void> {
  const connection = (await client.connect()) as { flush(): Promise<void> };
  await connection.flush();
}

function isConnectionError(error: unknown): boolean {
  if (error instanceof BrokerFault) return true;
  if (!(error instanceof Error)) return true; // Nest's clients throw a text, or nothing at all, when the connection is lost
  const { code, retriable } = error as Error & { code?: unknown; retriable?: unknown };
  if (retriable === true || (typeof code === 'string' && connectionCodes.test(code))) return true;
  return connectionWords.test(error.message);
}
