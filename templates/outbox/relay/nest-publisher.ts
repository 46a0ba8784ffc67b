import { ClientKafka, ClientMqtt, ClientNats, ClientProxy, MqttRecordBuilder } from '@nestjs/microservices';
import { lastValueFrom } from 'rxjs';
import type { Route } from '../routes.js';
import { jsonLog } from './log.js';
import { enableConfirms } from './nest-confirms.js';
import { deliver, MessageRejected } from './nest-delivery.js';
import { BrokerFault, DestinationFull, reasonOf, within, type OutboxMessage, type Publisher } from './publisher.js';

type NestRoute = Extract<Route, { transport: 'nest' }>;

const connectTimeoutMs = 5_000;

/** How these clients and their drivers word the loss of a connection; the ones with a `code` are told by that. */
const connectionWords = /connection|connect |channel (?:closed|ended)|channel is (?:closed|closing)|socket|disconnect|client (?:closed|ended)|offline|broker/i;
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
  private readonly warned = new Set<ClientProxy>();

  /** `find` resolves an injection token. */
  constructor(private readonly find: (token: NestRoute['client']) => unknown) {}

  brokerOf(route: Route): string | null {
    if (route.transport !== 'nest') return null;
    const name = brokerName(route);
    const client = this.clients.get(name) ?? this.find(route.client);
    if (!isClient(client)) throw new Error(`the provider '${String(route.client)}' is not a ClientProxy.`);
    this.clients.set(name, client);
    return name;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'nest') throw new Error(`'${message.type}' does not go through a Nest client`);
    const client: ClientProxy | undefined = this.clients.get(brokerName(route));
    if (client === undefined) throw new Error(`no client for '${message.type}'`);
    await this.connect(client);
    try {
      await this.emit(client, route, message);
    } catch (error) {
      if (error instanceof MessageRejected || error instanceof DestinationFull) throw error;
      if (isConnectionError(error)) throw new BrokerFault(reasonOf(error));
      await this.connect(client); // refuses when the connection was lost meanwhile, whatever the error says
      throw error;
    }
  }

  /** The clients reconnect by themselves; Kafka's remembers a failed first connection for good, unless it is closed. */
  async reset(broker: string): Promise<void> {
    const client = this.clients.get(broker);
    if (client instanceof ClientKafka) await client.close();
  }

  /** The application closes its clients. */
  close(): Promise<void> {
    return Promise.resolve();
  }

  private async emit(client: ClientProxy, route: NestRoute, message: OutboxMessage): Promise<void> {
    const emit = (): Promise<unknown> => lastValueFrom(client.emit<unknown, unknown>(route.pattern, toData(client, route, message)), { defaultValue: undefined });
    if (await enableConfirms(client)) {
      await deliver({ id: message.id, headers: { eventId: message.id }, isMandatory: route.options?.mandatory ?? true }, emit);
      return;
    }
    if (!this.warned.has(client)) {
      this.warned.add(client);
      jsonLog('warn', 'unconfirmed-transport', { broker: brokerName(route), meaning: 'rows are marked sent without proof that a broker has stored the message' });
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

function brokerName(route: NestRoute): string {
  return `nest:${typeof route.client === 'function' ? route.client.name : String(route.client)}`;
}

/** The body that the legacy publish sent. For MQTT it is wrapped in a record that carries the id. */
function toData(client: ClientProxy, route: NestRoute, message: OutboxMessage): unknown {
  const body: unknown = route.body === 'text' ? message.payload : JSON.parse(message.payload);
  const serializer = client['serializer'].constructor.name; // one of the project's own may not know Nest's records
  if (client instanceof ClientMqtt && serializer === 'MqttRecordSerializer') {
    const properties = { userProperties: { eventId: message.id } };
    return new MqttRecordBuilder(body).setProperties(properties).build();
  }
  return body;
}

/** Once connected, `connect` answers the connection itself: `unwrap` came with Nest 11. */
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
