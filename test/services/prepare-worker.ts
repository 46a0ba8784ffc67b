import { expect } from 'vitest';
import { sharesWorker } from '../suites.js';
import { failOnDeprecations } from '../symfony/deprecations.js';

failOnDeprecations();

// A file with a process of its own does not need the compilers that these load.
if (sharesWorker(expect.getState().testPath ?? '')) {
  await import('../fresh-modules.js');
  await import('../no-fsync.js');
  await import('../parse-once.js');
}
