import { joinCallback } from '../../src/rewrite/codemods/join-callback.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { joinCallback };
export default standalone(joinCallback);
