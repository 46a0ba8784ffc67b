import { standalone, type BusInbox } from '../../src/rewrite/jscodeshift.js';

/** The inbox of the callback of amqplib's `consume`. */
export const inboxAmqpConsume: BusInbox = { id: 'inbox-amqp-consume', buses: ['amqplib', 'amqp-connection-manager'] };
export default standalone(inboxAmqpConsume);
