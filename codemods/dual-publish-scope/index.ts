import { dualPublishScope } from '../../src/rewrite/typescript/quiet/quiet-scope.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { dualPublishScope };
export default standalone(dualPublishScope);
