import { joinQueryRunner } from '../../src/rewrite/typescript/dual-publish-explicit.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { joinQueryRunner };
export default standalone(joinQueryRunner);
