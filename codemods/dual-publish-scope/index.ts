import { dualPublishScope } from '../../src/rewrite/codemods/dual-publish-scope.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { dualPublishScope };
export default standalone(dualPublishScope);
