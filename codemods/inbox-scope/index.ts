import { inboxScope } from '../../src/rewrite/codemods/inbox-scope.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { inboxScope };
export default standalone(inboxScope);
