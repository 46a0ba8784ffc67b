import { clearTimeout, setTimeout } from 'timers';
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
  removeListener(event: string, listener: (given?: unknown) => void): unknown;
}

/** By client: the channel of the last send, which the next row of a batch takes. Opening one takes longer than a send. */
const spareChannels = new WeakMap<object, () => Channel>();
const spareMs = 100;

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
    const channel = spareChannels.get(Object(client) as object)?.() ?? (await openChannel(client));
    try {
      await confirm(channel, () =>
        channel.publish(name === undefined ? '' : destination, name ?? destination, bytesOf(message), options),
      );
    } catch (error) {
      close(channel);
      throw error;
    }
    keepSpare(Object(client) as object, channel);
  },
};

/** Resolves when the broker has confirmed the one message that `publish` sends. */
async function confirm(channel: Channel, publish: () => unknown): Promise<void> {
  let listeners: [string, (given?: unknown) => void][] = [];
  try {
    await new Promise<void>((resolve, reject) => {
      listeners = [
        ['return', () => reject(new Error('No queue takes the message.'))],
        ['nack', () => reject(new BrokerFault('RabbitMQ has refused the message for now.'))],
        ['error', (error) => reject(new Error(reasonOf(error).replace(/^Channel closed by server: /, '')))],
        ['close', () => reject(new BrokerFault('The connection to RabbitMQ is lost.'))],
        ['ack', () => resolve()],
      ];
      for (const [event, listener] of listeners) channel.on(event, listener);
      publish();
    });
  } finally {
    for (const [event, listener] of listeners) channel.removeListener(event, listener);
  }
}

function keepSpare(client: object, channel: Channel): void {
  if (spareChannels.has(client)) return close(channel);
  const take = (): Channel => {
    clearTimeout(timer);
    spareChannels.delete(client);
    channel.removeListener('close', take);
    return channel;
  };
  const timer = setTimeout(() => close(take()), spareMs).unref();
  channel.on('close', take);
  spareChannels.set(client, take);
}

function close(channel: Channel): void {
  void (async () => await channel.close())().catch((): undefined => undefined);
}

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
