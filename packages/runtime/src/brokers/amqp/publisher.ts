// The relay's publisher for RabbitMQ.

import { URL } from 'url';
import { connect } from 'amqplib';
import type { ConfirmChannel, Options } from 'amqplib';
import type { BrokerServer, CapturedRoute } from '../../message/delivery.js';
import type { CapturedOutboxMessage, OutboxMessage } from '../../message/outbox-message.js';
import type { Route } from '../../message/route-types.js';
import { BrokerFault, reasonOf, within } from '../shared/publisher.js';
import type { Publisher } from '../shared/publisher.js';
import { bytesOf, delayOf, headersOf, optionsOf } from '../shared/stored-message.js';
import { amqpServerAt } from './address.js';
import { AmqpChannel } from './confirm-channel.js';

type Connection = ReturnType<typeof connect> extends PromiseLike<infer Value> ? Value : never;
type AmqpRoute = Extract<Route, { transport: 'amqp' }>;

const broker = 'amqp';
const connectTimeoutMs = 5_000;
const heartbeatSeconds = 10;

/**
 * Publishes to RabbitMQ on its own connection. It uses one confirm channel for each exchange, because one bad message
 * can close a channel.
 */
export class AmqpPublisher implements Publisher {
  private connection: Promise<Connection> | null = null;
  private channels = new Map<string, Promise<AmqpChannel>>();

  private readonly url: string;

  constructor(url: string) {
    this.url = url;
  }

  server(): BrokerServer | undefined {
    return amqpServerAt(this.url);
  }

  brokerOf(route: Route): string | null {
    return route.transport === 'amqp' ? broker : null;
  }

  async publish(route: Route, message: OutboxMessage): Promise<void> {
    if (route.transport !== 'amqp') throw new Error(`'${message.type}' does not go to RabbitMQ`);
    const { exchange, routingKey } = addressOf(route);
    const channel = await this.channelOf(exchange);
    await channel.publish({
      exchange,
      routingKey,
      content: Buffer.from(message.payload),
      options: toOptions(route, message.id),
    });
  }

  brokerOfCaptured(route: CapturedRoute): string | null {
    return route.transport === 'amqp' ? broker : null;
  }

  async publishCaptured(route: CapturedRoute, message: CapturedOutboxMessage): Promise<void> {
    const { destination, name } = message.delivery;
    const [exchange, routingKey] = name === undefined ? ['', destination] : [destination, name];
    const content = bytesOf(message);
    const channel = await this.channelOf(exchange);
    await channel.publish({ exchange, routingKey, content, options: toCapturedOptions(route, message) });
  }

  /** Does not wait for the connection to close, because it may have stopped responding. */
  async reset(): Promise<void> {
    const { connection } = this;
    this.connection = null;
    this.channels = new Map();
    void connection?.then((open) => open.close()).catch((): undefined => undefined);
    return Promise.resolve();
  }

  async close(): Promise<void> {
    const { connection } = this;
    this.connection = null;
    this.channels = new Map();
    if (connection !== null)
      await within(
        connectTimeoutMs,
        connection.then((open) => open.close()),
        'closing the connection',
      ).catch((): undefined => undefined);
  }

  private channelOf(exchange: string): Promise<AmqpChannel> {
    const known = this.channels.get(exchange);
    if (known !== undefined) return known;
    const { channels } = this;
    const channel = this.openChannel().then((confirm) => new AmqpChannel(confirm, () => channels.delete(exchange)));
    channels.set(exchange, channel);
    channel.catch(() => channels.delete(exchange));
    return channel;
  }

  private async openChannel(): Promise<ConfirmChannel> {
    try {
      this.connection ??= this.openConnection();
      const connection = await this.connection;
      return await within(connectTimeoutMs, Promise.resolve(connection.createConfirmChannel()), 'opening a channel');
    } catch (error) {
      throw new BrokerFault(reasonOf(error));
    }
  }

  private openConnection(): Promise<Connection> {
    const url = new URL(this.url);
    if (!url.searchParams.has('heartbeat')) url.searchParams.set('heartbeat', String(heartbeatSeconds));
    // Without `noDelay`, the end of a batch waits until TCP has acknowledged its start.
    // Older versions of amqplib return Bluebird's promises.
    const opening = Promise.resolve(connect(url.href, { timeout: connectTimeoutMs, noDelay: true }));
    const forget = (): void => {
      if (this.connection === opening) this.connection = null;
    };
    opening.then((connection) => {
      connection.on('error', (): undefined => undefined); // 'close' follows, and the channels then reject their unconfirmed messages
      connection.on('close', forget);
    }, forget);
    return opening;
  }
}

function addressOf(route: AmqpRoute): { exchange: string; routingKey: string } {
  return 'queue' in route
    ? { exchange: '', routingKey: route.queue }
    : { exchange: route.exchange, routingKey: route.routingKey };
}

function toOptions(route: AmqpRoute, id: string): Options.Publish {
  return {
    mandatory: true,
    persistent: true,
    ...route.options,
    messageId: id,
    headers: { ...route.options?.headers, eventId: id },
  };
}

/** A delayed-message exchange routes a message only when it is due, so it returns each mandatory one that has to wait. */
function toCapturedOptions(route: CapturedRoute, { delivery }: CapturedOutboxMessage): Options.Publish {
  const options = optionsOf(delivery);
  const delay = delayOf(delivery);
  return {
    mandatory: !delay,
    ...(options['deliveryMode'] === undefined ? { persistent: true } : {}),
    ...options,
    ...route.options,
    headers: { ...headersOf(delivery), ...(delay === null ? {} : { 'x-delay': delay }) },
  };
}
