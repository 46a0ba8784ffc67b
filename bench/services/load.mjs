// Loads a module of the checkout, which is the working directory.
import { createRequire } from 'node:module';
import path from 'node:path';

export const load = createRequire(path.resolve('package.json'));
