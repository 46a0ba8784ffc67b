import { joinQueryRunner } from '../../src/rewrite/codemods/join-query-runner.js';
import { standalone } from '../../src/rewrite/jscodeshift.js';

export { joinQueryRunner };
export default standalone(joinQueryRunner);
