import { inboxAmqpConsume } from '../../src/rewrite/codemods/inbox-amqp-consume.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { inboxAmqpConsume };
export default standalone(inboxAmqpConsume);
