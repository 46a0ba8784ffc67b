import { standalone, type BusInbox } from '../../src/rewrite/jscodeshift.js';

/** The inbox of a subscriber of Nest's transports (`@EventPattern`). */
export const inboxEventPattern: BusInbox = { id: 'inbox-event-pattern', buses: ['nest-clientproxy'] };
export default standalone(inboxEventPattern);
