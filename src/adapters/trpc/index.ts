import type { ExternalName, StackAdapter } from '../adapter.js';

const [PROCEDURE, OPTIONS, CONTEXT] = [
  '@trpc/server:Procedure',
  '@trpc/server:Options',
  '@trpc/server:Context',
] as const;
const ADAPTERS = [
  'createExpressMiddleware',
  'createHTTPServer',
  'createHTTPHandler',
  'fetchRequestHandler',
  'createNextApiHandler',
  'awsLambdaRequestHandler',
  'applyWSSHandler',
  'nodeHTTPRequestHandler',
].map((name): ExternalName => `@trpc/server:${name}`);

/**
 * tRPC 9 to 11: procedures, middlewares, and the context that they are given. https://trpc.io/docs/server/context: `createContext` of an adapter makes it, the type argument
 * of `initTRPC.context<…>()` says what it is, and middlewares add to it by `next({ ctx })`. In 9, `router<…>().mutation(name, { resolve })`.
 * @see https://trpc.io/docs/server/context
 */
const trpc = {
  name: 'trpc',
  enablers: ['@trpc/server'],
  types: {
    '@trpc/server:Builder': { members: { 'context()': 'this', 'meta()': 'this', 'create()': '@trpc/server:Root' } },
    '@trpc/server:Root': { members: { procedure: PROCEDURE } },
    [PROCEDURE]: { members: {}, fluent: true },
    [OPTIONS]: { members: { ctx: CONTEXT, input: 'data', rawInput: 'data' } },
  },
  exported: { '@trpc/server:initTRPC': '@trpc/server:Builder' },
  functions: { '@trpc/server:router': PROCEDURE },
  handlers: [
    {
      on: [PROCEDURE, '@trpc/server:Root'],
      call: ['query', 'mutation', 'subscription', 'use', 'middleware'],
      gives: [OPTIONS],
    },
  ],
  contexts: [
    {
      packages: ['@trpc/server'],
      type: CONTEXT,
      made: [
        { by: ['@trpc/server:initTRPC.context', '@trpc/server:router'], from: 'type' },
        { by: ADAPTERS, from: { argument: 0, property: 'createContext' } },
      ],
      passedBy: { call: 'next', at: { argument: 0, property: 'ctx' } },
    },
  ],
} satisfies StackAdapter;

export default trpc;
