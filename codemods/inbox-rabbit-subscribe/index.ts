import { standalone, type BusInbox } from '../../src/rewrite/jscodeshift.js';

/** The inbox of a method with golevelup's `@RabbitSubscribe`. */
export const inboxRabbitSubscribe: BusInbox = { id: 'inbox-rabbit-subscribe', buses: ['golevelup-rabbitmq'] };
export default standalone(inboxRabbitSubscribe);
