import { inboxAmqpConsume } from '../../src/rewrite/typescript/frozen/inbox-amqp-consume.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { inboxAmqpConsume };
export default standalone(inboxAmqpConsume);
