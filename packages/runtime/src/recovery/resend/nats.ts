import { NatsHeaders } from '../../buses/nats-headers.js';
import { hasMethod } from '../../driver-types.js';
import { bytesOf, headersOf, optionsOf } from '../../relay/captured.js';
import type { Resender } from '../types.js';

interface Client {
  publish(subject: string, data: Buffer, options: object): unknown;
  flush?(): Promise<void>;
}

/** Sends through a connection of NATS, or through a JetStream client, which has no `flush`. */
export const natsResender: Resender = {
  fits: (client, { delivery }) => hasMethod(client, 'flush') !== (optionsOf(delivery)['jetStream'] === true),
  async send(given, message) {
    const [client, { delivery }] = [given as Client, message];
    const options: Record<string, unknown> = { ...optionsOf(delivery) };
    delete options['jetStream'];
    if (delivery.headers !== undefined) options['headers'] = new NatsHeaders(headersOf(delivery), null);
    await client.publish(delivery.destination, bytesOf(message), options);
    await client.flush?.();
  },
};
