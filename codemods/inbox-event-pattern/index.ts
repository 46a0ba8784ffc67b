import { inboxEventPattern } from '../../src/rewrite/typescript/frozen/inbox-event-pattern.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { inboxEventPattern };
export default standalone(inboxEventPattern);
