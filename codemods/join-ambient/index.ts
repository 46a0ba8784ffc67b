import { joinAmbient } from '../../src/rewrite/typescript/dual-publish-scope.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { joinAmbient };
export default standalone(joinAmbient);
