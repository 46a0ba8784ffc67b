import { outboxOnly } from '../../src/rewrite/typescript/outbox-only.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { outboxOnly };
export default standalone(outboxOnly);
