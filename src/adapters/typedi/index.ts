import type { StackAdapter } from '../adapter.js';

const CONTAINER = 'typedi:ContainerInstance';
const OF_ITSELF = {
  by: 'object',
  call: ['set'],
  argument: 0,
  token: 'id',
  uses: { type: 'class', value: 'value', factory: 'factory' },
} as const;

/**
 * TypeDI 0.8 to 0.10: the statics of `Container`, `ContainerInstance`, and `@Service` with a name or a token.
 * @see https://docs.typestack.community/typedi/
 */
const typedi = {
  name: 'typedi',
  enablers: ['typedi'],
  types: { [CONTAINER]: { members: { 'of()': 'this', 'set()': 'this' } } },
  exported: { 'typedi:Container': CONTAINER, 'typedi:default': CONTAINER },
  containers: [
    {
      on: [CONTAINER],
      binds: [OF_ITSELF, { by: 'argument', call: ['set'], use: 'value' }],
      decorators: [
        { decorator: 'typedi:Service', token: 0 },
        { decorator: 'typedi:Service', token: { argument: 0, property: 'id' } },
      ],
      gives: { get: 'one', getMany: 'all' },
      factories: [CONTAINER],
    },
  ],
  injectors: ['typedi:Inject'],
  multiInjectors: ['typedi:InjectMany'],
} satisfies StackAdapter;

export default typedi;
