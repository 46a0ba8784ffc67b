// Lets recovery resend a stored message on the service's RabbitMQ connection.

import { propertyOf } from '../../common/reflection.js';
import { BrokerDown } from '../shared/publisher.js';
import type { Resender } from '../shared/resender.js';
import { bytesOf, delayOf, headersOf, optionsOf } from '../shared/stored-message.js';
import { amqpServerOf } from './client-server.js';
import { ConfirmingChannel } from './recovery-channel.js';

/** By connection. All sends share one channel, because only that keeps their order. */
const channels = new WeakMap<object, ConfirmingChannel>();

/**
 * Lets recovery resend on the connection of an amqplib channel, a ChannelWrapper or golevelup's AmqpConnection. It
 * opens its own confirm channel, so that a rejected message cannot close the service's channel.
 */
export const amqpResender: Resender = {
  order: 'connection',
  serverOf: amqpServerOf,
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
    const [exchange, routingKey] = name === undefined ? ['', destination] : [destination, name];
    const content = bytesOf(message);
    await getChannel(client).publish({ exchange, routingKey, content, options });
  },
};

function getChannel(client: unknown): ConfirmingChannel {
  const model = [client, propertyOf(client, '_channel')].find((each) => propertyOf(each, 'ch') !== undefined);
  if (model === undefined) throw new BrokerDown('its client has no open channel');
  const connection = Object(propertyOf(model, 'connection')) as object;
  const channel = channels.get(connection) ?? new ConfirmingChannel(model, () => void channels.delete(connection));
  channels.set(connection, channel);
  return channel;
}
