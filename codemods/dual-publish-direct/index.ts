import { dualPublishDirect } from '../../src/rewrite/typescript/dual-publish-explicit.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { dualPublishDirect };
export default standalone(dualPublishDirect);
