import type { ExternalName, StackAdapter } from '../adapter.js';
import type { EntryMatcher } from '../wiring.js';

const CONTAINER = 'awilix:AwilixContainer';
const ROUTERS = ['awilix-express', 'awilix-koa', 'awilix-router-core', 'awilix-router-express'] as const;
const ROUTES = ROUTERS.flatMap((module) =>
  ['GET', 'POST', 'PUT', 'PATCH', 'DELETE', 'HEAD', 'OPTIONS', 'ALL', 'route', 'verbs'].map((name): EntryMatcher => ({
    decorator: `${module}:${name}`,
    entry: 'http',
  })),
);
const INVOKERS = ROUTERS.flatMap((module) =>
  ['makeInvoker', 'makeClassInvoker', 'makeFunctionInvoker', 'inject', 'createController'].map(
    (name): ExternalName => `${module}:${name}`,
  ),
);

/**
 * Awilix 2 to 13: registrations (`container.d.ts`, `resolvers.d.ts`), by name or by patterns of files; classes and functions that are given the cradle, or in
 * CLASSIC mode what their parameters are called; what awilix-express, awilix-koa and @fastify/awilix put on the request and invoke.
 * @see https://github.com/jeffijoe/awilix#readme
 */
const awilix = {
  name: 'awilix',
  enablers: ['awilix', 'awilix-express', 'awilix-koa', 'awilix-router-core', '@fastify/awilix', 'fastify-awilix'],
  types: {
    [CONTAINER]: {
      members: { cradle: 'awilix:Cradle', 'createScope()': 'this', 'register()': 'this', 'loadModules()': 'this' },
    },
  },
  functions: { 'awilix:createContainer': CONTAINER },
  exported: {
    '@fastify/awilix:diContainer': CONTAINER,
    '@fastify/awilix:diContainerProxy': CONTAINER,
    '@fastify/awilix:diContainerClassic': CONTAINER,
    'fastify-awilix:diContainer': CONTAINER,
  },
  containers: [
    {
      on: [CONTAINER],
      binds: [
        {
          by: 'names',
          call: ['register'],
          uses: {
            'awilix:asClass': 'class',
            'awilix:asFunction': 'factory',
            'awilix:asValue': 'value',
            'awilix:aliasTo': 'existing',
          },
        },
        { by: 'files', call: ['loadModules'] },
      ],
      gives: { resolve: 'one', build: 'made' },
      factories: ['awilix:Cradle'],
      byName: {
        cradle: 'awilix:Cradle',
        classic: ['CLASSIC', 'classic', 'diContainerClassic'],
        functions: ['awilix:asClass', 'awilix:asFunction', ...INVOKERS],
        files: ROUTERS.map((module): ExternalName => `${module}:loadControllers`),
      },
      hung: [
        { module: 'awilix-express', on: 'express:Request', name: 'container' },
        { module: 'awilix-koa', on: 'koa:State', name: 'container' },
        ...['@fastify/awilix', 'fastify-awilix'].flatMap((module) => [
          { module, on: 'fastify:FastifyRequest' as const, name: 'diScope' },
          { module, on: 'fastify:FastifyInstance' as const, name: 'diContainer' },
        ]),
      ],
    },
  ],
  entries: ROUTES,
} satisfies StackAdapter;

export default awilix;
