import { inboxRabbitSubscribe } from '../../src/rewrite/typescript/frozen/inbox-rabbit-subscribe.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { inboxRabbitSubscribe };
export default standalone(inboxRabbitSubscribe);
