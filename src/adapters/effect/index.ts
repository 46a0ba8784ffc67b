import type { StackAdapter } from '../adapter.js';

const VALUE = { by: 'argument', call: [], use: 'value' } as const;

/**
 * Services of Effect 3 and 4: `yield* Orders` gives what a layer says that the tag stands for. Facts from its typings (`Layer.ts`, `Effect.ts`).
 * @see https://effect.website/docs/requirements-management/layers/
 */
const effect = {
  name: 'effect',
  enablers: ['effect'],
  // `Effect.fn('place')(function* (order) {…})` is that function.
  types: { 'effect:Named': { members: { '()': 'argument:0' } } },
  functions: {
    'effect:Effect.succeed': 'argument:0',
    'effect:Effect.fn': 'effect:Named',
    'effect:Effect.fnUntraced': 'argument:0',
  },
  describers: ['effect'],
  containers: [
    {
      on: [],
      binds: [],
      told: [
        { by: 'effect:Layer.succeed', binding: VALUE },
        { by: 'effect:Layer.effect', binding: VALUE },
        { by: 'effect:Layer.scoped', binding: VALUE },
        { by: 'effect:Layer.sync', binding: { by: 'argument', call: [], use: 'factory' } },
        { by: 'effect:Effect.provideService', binding: VALUE },
      ],
      gives: {},
      factories: [],
    },
  ],
} satisfies StackAdapter;

export default effect;
