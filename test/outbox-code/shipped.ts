import { globSync } from 'tinyglobby';
import { toModuleName } from '../../src/workspace/runtime-modules.js';

/** The names of all templates that a Node service or a library can get. */
export const shippedNames = [
  ...globSync('**/*.ts', { cwd: 'templates/outbox' }),
  ...globSync('orms/*/open-*for-relay.ts', { cwd: 'packages/runtime/src' }).map(toModuleName),
];
