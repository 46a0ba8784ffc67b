import type { Resender } from '../shared/resender.js';
import { bytesOf, headersOf, optionsOf } from '../shared/stored-message.js';
import { serviceBusServerOf } from './client-server.js';

interface Sender {
  readonly entityPath: string;
  sendMessages(message: object): Promise<unknown>;
}

/** Lets recovery resend through a sender of Azure Service Bus. */
export const serviceBusResender: Resender = {
  order: 'key',
  serverOf: serviceBusServerOf,
  fits: (sender, { delivery }) => (sender as Sender).entityPath === delivery.destination,
  send: (sender, message) =>
    (sender as Sender).sendMessages({
      ...optionsOf(message.delivery),
      body: bytesOf(message),
      applicationProperties: headersOf(message.delivery),
    }),
};
