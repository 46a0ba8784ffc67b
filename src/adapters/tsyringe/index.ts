import type { StackAdapter } from '../adapter.js';

const CONTAINER = 'tsyringe:DependencyContainer';
const USES = { useClass: 'class', useValue: 'value', useFactory: 'factory', useToken: 'existing' } as const;

/**
 * TSyringe 4: `DependencyContainer` (`types/dependency-container.d.ts`), providers, and the decorators that register classes.
 * @see https://github.com/microsoft/tsyringe#readme
 */
const tsyringe = {
  name: 'tsyringe',
  enablers: ['tsyringe'],
  types: {
    [CONTAINER]: {
      members: {
        'createChildContainer()': 'this',
        'register()': 'this',
        'registerSingleton()': 'this',
        'registerType()': 'this',
        'registerInstance()': 'this',
      },
    },
  },
  exported: { 'tsyringe:container': CONTAINER },
  functions: {
    'tsyringe:instanceCachingFactory': 'argument:0',
    'tsyringe:instancePerContainerCachingFactory': 'argument:0',
  },
  containers: [
    {
      on: [CONTAINER],
      binds: [
        { by: 'object', call: ['register'], argument: 1, uses: USES },
        { by: 'argument', call: ['register'], use: 'class' },
        { by: 'argument', call: ['registerSingleton', 'registerType'], use: 'existing' },
        { by: 'argument', call: ['registerInstance'], use: 'value' },
      ],
      decorators: [
        { decorator: 'tsyringe:registry', token: { by: 'object', call: [], argument: 0, token: 'token', uses: USES } },
        { decorator: 'tsyringe:injectable', token: { argument: 0, property: 'token' } },
        { decorator: 'tsyringe:scoped', token: 1 },
      ],
      gives: { resolve: 'one', resolveAll: 'all' },
      factories: [CONTAINER],
    },
  ],
  injectors: ['tsyringe:inject'],
  multiInjectors: ['tsyringe:injectAll'],
} satisfies StackAdapter;

export default tsyringe;
