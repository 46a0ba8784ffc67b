import { joinCallback } from '../../src/rewrite/typescript/dual-publish-explicit.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { joinCallback };
export default standalone(joinCallback);
