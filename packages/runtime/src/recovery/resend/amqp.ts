import { propertyOf } from '../../driver-types.js';
import { bytesOf, delayOf, headersOf, optionsOf } from '../../relay/captured.js';
import { BrokerFault, reasonOf } from '../../relay/publisher.js';
import type { Resender } from '../types.js';

/** What the channels of amqplib's two interfaces have in common. */
interface Channel {
  allocate(): unknown;
  _rpc(method: number, fields: object, expected: number, callback: (error: unknown) => void): void;
  publish(exchange: string, routingKey: string, content: Buffer, options: object): unknown;
  close(): unknown;
  on(event: string, listener: (given?: unknown) => void): unknown;
}

/** The ids of AMQP's methods: the class in the upper half. The answer to each has the next id. */
const channelOpen = (20 << 16) | 10;
const confirmSelect = (85 << 16) | 10;

/**
 * Sends on the connection of a channel of amqplib, of a ChannelWrapper, or of golevelup's AmqpConnection. It opens a channel
 * of its own, which confirms. RabbitMQ closes a channel that publishes to a missing exchange, and that must not be the service's.
 */
export const amqpResender: Resender = {
  async send(client, message, route) {
    const { delivery } = message;
    const delay = delayOf(delivery);
    const options = {
      // A delayed-message exchange routes a message only when it is due, so it would return a mandatory one.
      mandatory: !delay,
      ...optionsOf(delivery),
      ...route.options,
      headers: { ...headersOf(delivery), ...(delay === null ? {} : { 'x-delay': delay }) },
    };
    const { destination, name } = delivery;
    const channel = await openChannel(client);
    try {
      await new Promise<void>((resolve, reject) => {
        channel.on('return', () => reject(new Error('No queue takes the message.')));
        channel.on('nack', () => reject(new BrokerFault('RabbitMQ has refused the message for now.')));
        channel.on('error', (error) => reject(new Error(reasonOf(error).replace(/^Channel closed by server: /, ''))));
        channel.on('close', () => reject(new BrokerFault('The connection to RabbitMQ is lost.')));
        channel.on('ack', () => resolve());
        channel.publish(name === undefined ? '' : destination, name ?? destination, bytesOf(message), options);
      });
    } finally {
      void (async () => await channel.close())().catch((): undefined => undefined);
    }
  },
};

async function openChannel(client: unknown): Promise<Channel> {
  const model = [client, propertyOf(client, '_channel')].find((each) => propertyOf(each, 'ch') !== undefined);
  if (model === undefined) throw new BrokerFault('its client has no open channel');
  try {
    const create = propertyOf(model, 'constructor') as new (connection: unknown) => Channel;
    const channel = new create(propertyOf(model, 'connection'));
    channel.on('error', (): undefined => undefined);
    const call = (method: number, fields: object): Promise<void> =>
      new Promise((resolve, reject) =>
        channel._rpc(method, fields, method + 1, (error) => (error ? reject(new Error(reasonOf(error))) : resolve())),
      );
    channel.allocate();
    await call(channelOpen, { outOfBand: '' });
    await call(confirmSelect, { nowait: false });
    return channel;
  } catch (error) {
    throw new BrokerFault(reasonOf(error));
  }
}
