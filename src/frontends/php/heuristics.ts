// The rules by name that the PHP front end needs. A front end cannot import the analysis.
import { byPattern } from '../../core/heuristic.js';

/** A file such as `tests/OrderTest.php` is test code. */
export const TEST_FILE = byPattern(
  'test-file',
  /(?:^|\/)(?:[Tt]ests|(?<!(?:^|\/)src\/(?:.*\/)?)(?:test|spec|features))\/|(?:^|\/)DataFixtures\//,
);

/** An expression such as `$kernel->getEnvironment()` or `$this->appEnv` that is compared with `'test'` is the kernel's environment. */
export const ENVIRONMENT_NAME = byPattern('environment-name', /env(?:ironment)?\W*$/i);

/** A root of `autoload-dev` such as `src/Testing` holds test code. */
export const TEST_ROOT = byPattern('test-root', /test|spec|behat/i);

/** A statement of a kernel such as `$loader->load($file)` may load configuration, if it is not understood. */
export const LOADS_CONFIGURATION = byPattern('loads-configuration', /import|load|config/i);
