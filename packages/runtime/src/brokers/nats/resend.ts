import { hasMethod, propertyOf } from '../../common/reflection.js';
import type { Resender } from '../shared/resender.js';
import { bytesOf, headersOf, optionsOf } from '../shared/stored-message.js';
import { NatsHeaders } from './capture-headers.js';
import { natsServerOf } from './client-server.js';
import { publishToCore, publishToStream } from './stored-message.js';
import type { CoreConnection } from './stored-message.js';

type Connection = Parameters<typeof publishToStream>[0];

interface Client {
  publish(subject: string, data: Buffer, options: object): Promise<{ readonly stream: string }>;
  flush?(): Promise<void>;
}

/** Lets recovery resend through a connection of NATS, or through a JetStream client, which has no `flush`. */
export const natsResender: Resender = {
  order: 'connection',
  serverOf: natsServerOf,
  fits: (client, { delivery }) => hasMethod(client, 'flush') !== (optionsOf(delivery)['jetStream'] === true),
  async send(given, message) {
    const [client, { delivery }] = [given as Client, message];
    const options: Record<string, unknown> = { ...optionsOf(delivery) };
    delete options['jetStream'];
    if (delivery.headers !== undefined) options['headers'] = new NatsHeaders(headersOf(delivery), null);
    const publish = (changes: object): ReturnType<Client['publish']> =>
      client.publish(delivery.destination, bytesOf(message), { ...options, ...changes });
    if (client.flush === undefined) return publishToStream(propertyOf(client, 'nc') as Connection, message, publish);
    return publishToCore(given as CoreConnection, { subject: delivery.destination, data: bytesOf(message), options });
  },
};
