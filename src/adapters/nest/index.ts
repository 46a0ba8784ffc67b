import type { ExternalName, StackAdapter } from '../adapter.js';
import type { EntryMatcher } from '../wiring.js';

const ROUTES = ['Get', 'Post', 'Put', 'Patch', 'Delete', 'All', 'Options', 'Head', 'Sse'].map((name): EntryMatcher => ({
  decorator: `@nestjs/common:${name}`,
  entry: 'http',
}));
const RESOLVERS = ['Query', 'Mutation', 'ResolveField', 'Subscription'].map((name): EntryMatcher => ({
  decorator: `@nestjs/graphql:${name}`,
  entry: 'http',
}));

const APPLICATION = '@nestjs/common:INestApplicationContext';
const MADE = ['create', 'createApplicationContext', 'createMicroservice'].map(
  (name): ExternalName => `@nestjs/core:NestFactory.${name}`,
);

/**
 * Nest itself: routes and injection; what is asked of a `ModuleRef` or of the application by its token; what is around a handler. Facts from the typings of `@nestjs/common` (`interfaces/features`, `decorators/core`).
 * @see https://docs.nestjs.com
 */
const nest = {
  name: 'nest',
  enablers: ['@nestjs/common'],
  types: {
    [APPLICATION]: { members: { 'select()': 'this', 'connectMicroservice()': APPLICATION } },
    '@nestjs/common:ExecutionContext': { members: { 'switchToHttp()': '@nestjs/common:HttpArgumentsHost' } },
    '@nestjs/common:HttpArgumentsHost': {
      members: { 'getRequest()': 'express:Request', 'getResponse()': 'express:Response' },
    },
    '@nestjs/core:Reflector': {
      members: {},
      asksDecorators: { get: 'any', getAllAndOverride: 'any', getAllAndMerge: 'any', getAll: 'each' },
    },
    '@nestjs/graphql:GqlExecutionContext': { members: { 'getContext()': '@nestjs/graphql:Context' } },
    '@nestjs/graphql:Context': {
      members: { req: 'express:Request', request: 'express:Request', res: 'express:Response' },
      puts: {},
    },
  },
  interceptors: [
    {
      decorator: '@nestjs/common:UseInterceptors',
      token: '@nestjs/core:APP_INTERCEPTOR',
      method: 'intercept',
      gives: '@nestjs/common:ExecutionContext',
      next: 'handle',
      tells: { handler: 'getHandler', owner: 'getClass' },
    },
  ],
  composers: ['@nestjs/common:applyDecorators'],
  markers: ['@nestjs/common:SetMetadata'],
  parameterMakers: { '@nestjs/common:createParamDecorator': '@nestjs/common:ExecutionContext' },
  entries: [...ROUTES, ...RESOLVERS],
  aliases: {
    '@nestjs/common:INestApplication': APPLICATION,
    '@nestjs/common:INestMicroservice': APPLICATION,
    '@nestjs/platform-express:NestExpressApplication': APPLICATION,
    '@nestjs/platform-fastify:NestFastifyApplication': APPLICATION,
  },
  functions: {
    ...Object.fromEntries(MADE.map((name) => [name, APPLICATION])),
    '@nestjs/graphql:GqlExecutionContext.create': '@nestjs/graphql:GqlExecutionContext',
  },
  containers: [
    {
      on: ['@nestjs/core:ModuleRef', APPLICATION],
      binds: [{ by: 'each', call: ['useGlobalInterceptors'], token: '@nestjs/core:APP_INTERCEPTOR' }],
      gives: { get: 'one', resolve: 'one', create: 'made' },
      factories: [],
    },
  ],
  injectors: ['@nestjs/common:Inject'],
  injects: { '@nestjs/core:REQUEST': 'express:Request' },
  injected: [{ decorator: '@nestjs/websockets:WebSocketServer', yields: 'socket.io:Server', ambient: false }],
  modules: ['@nestjs/common:Module'],
} satisfies StackAdapter;

export default nest;
