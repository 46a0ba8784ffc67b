import { inboxScope } from '../../src/rewrite/typescript/inbox/inbox-scope.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { inboxScope };
export default standalone(inboxScope);
