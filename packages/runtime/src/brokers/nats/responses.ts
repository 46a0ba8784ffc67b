// Interprets JetStream's replies and errors for the relay's publishers.

import { BrokerFault, DestinationFull } from '../shared/publisher.js';

/** Throws unless a stream sent the reply. The clients accept any JSON, also from a plain subscriber that answers on the subject. */
export function assertStored(reply: { readonly stream?: unknown; readonly seq?: unknown }, subject: string): void {
  if (typeof reply.stream === 'string' && typeof reply.seq === 'number') return;
  throw new Error(`no stream takes it (subject '${subject}'): the reply is not a JetStream acknowledgement`);
}

/** Tells a stream that has reached one of its limits from a server that is down. */
export function toServerFault(reason: string): BrokerFault {
  return /^maximum (?:messages|bytes)\b.* exceeded/.test(reason)
    ? new DestinationFull(reason)
    : new BrokerFault(reason);
}
