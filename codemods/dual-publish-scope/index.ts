import { dualPublishScope } from '../../src/rewrite/typescript/dual-publish-scope.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { dualPublishScope };
export default standalone(dualPublishScope);
