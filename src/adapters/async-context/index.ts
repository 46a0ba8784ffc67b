import type { ExternalName, StackAdapter } from '../adapter.js';

const STORAGE = 'node:async_hooks:AsyncLocalStorage';
const NAMESPACE = 'cls-hooked:Namespace';
const CLS = 'nestjs-cls:ClsService';
const NAMESPACES = ['cls-hooked', 'continuation-local-storage'].flatMap(
  (module) => [`${module}:createNamespace`, `${module}:getNamespace`] as ExternalName[],
);

/**
 * What keeps values for as long as something runs. AsyncLocalStorage: https://nodejs.org/api/async_context.html. Namespaces of cls-hooked and
 * continuation-local-storage: their READMEs. nestjs-cls: https://papooch.github.io/nestjs-cls/api/service-interface.
 * @see https://nodejs.org/api/async_context.html
 */
const asyncContext = {
  name: 'async-context',
  enablers: ['node:async_hooks', 'async_hooks', 'cls-hooked', 'continuation-local-storage', 'nestjs-cls'],
  types: {
    [STORAGE]: { members: {}, keeps: { run: ['run'], set: ['enterWith'], get: ['getStore'] } },
    [NAMESPACE]: { members: {}, keeps: { begin: ['run', 'runAndReturn', 'runPromise'], set: ['set'], get: ['get'] } },
    [CLS]: {
      members: {},
      keeps: { run: ['runWith'], begin: ['run', 'enter'], set: ['set', 'setIfUndefined'], get: ['get'] },
    },
  },
  aliases: { 'async_hooks:AsyncLocalStorage': STORAGE, 'continuation-local-storage:Namespace': NAMESPACE },
  functions: {
    ...Object.fromEntries(NAMESPACES.map((name) => [name, NAMESPACE])),
    'nestjs-cls:ClsServiceManager.getClsService': CLS,
  },
} satisfies StackAdapter;

export default asyncContext;
