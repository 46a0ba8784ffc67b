import { version } from '../src/workspace/package.js';

/** For generated code that is only planned. */
export const runtimeRecord = {
  'src/outbox/.generated.json': JSON.stringify({
    schemaVersion: 3,
    version: version(),
    tables: {},
    module: null,
    files: {},
  }),
};
