import { API_LEVEL } from '../src/workspace/generated.js';

/** For generated code that is only planned. Without a record, the runtime is analysed like the project's own code, which takes seconds. */
export const runtimeRecord = {
  'src/outbox/.generated.json': JSON.stringify({
    schemaVersion: 2,
    apiLevel: API_LEVEL,
    tables: {},
    module: null,
    files: {},
  }),
};
