import type { ExternalName, StackAdapter } from '../adapter.js';

const CONTEXT = 'graphql:Context';
const APOLLO = [
  'apollo-server',
  'apollo-server-express',
  'apollo-server-koa',
  'apollo-server-fastify',
  'apollo-server-lambda',
  'apollo-server-micro',
  'apollo-server-core',
].map((module): ExternalName => `${module}:ApolloServer`);

/**
 * Servers of GraphQL that are given resolvers as objects: what their functions are given third is the context, which the project makes for each request.
 * Apollo Server 2 and 3 (`context`, `dataSources` of the constructor) and 4 (`context` of what starts it), GraphQL Yoga, express-graphql, mercurius.
 * @see https://www.apollographql.com/docs/apollo-server/data/context
 */
const graphqlServers = {
  name: 'graphql-servers',
  enablers: [
    '@apollo/server',
    ...APOLLO.map((name) => name.slice(0, name.indexOf(':'))),
    'graphql-yoga',
    'express-graphql',
    '@graphql-tools/schema',
  ],
  contexts: [
    {
      packages: [
        '@apollo/server',
        ...APOLLO.map((name) => name.slice(0, name.indexOf(':'))),
        'graphql-yoga',
        'express-graphql',
        '@graphql-tools/schema',
        'graphql-tools',
        'mercurius',
        '@as-integrations/fastify',
        '@as-integrations/koa',
        '@as-integrations/next',
      ],
      type: CONTEXT,
      made: [
        {
          by: [
            ...APOLLO,
            'graphql-yoga:createYoga',
            'graphql-yoga:createServer',
            'graphql-yoga:GraphQLServer',
            'graphql-yoga:default',
            'express-graphql:graphqlHTTP',
          ],
          from: { argument: 0, property: 'context' },
        },
        { by: APOLLO, from: { argument: 0, property: 'dataSources' }, member: 'dataSources' },
        {
          by: [
            '@apollo/server:startStandaloneServer',
            '@apollo/server:expressMiddleware',
            '@as-integrations/express5:expressMiddleware',
            '@as-integrations/fastify:fastifyApolloHandler',
            '@as-integrations/koa:koaMiddleware',
            '@as-integrations/next:startServerAndCreateNextHandler',
            'mercurius:default',
          ],
          from: { argument: 1, property: 'context' },
        },
      ],
      resolvers: { roots: ['Query', 'Mutation', 'Subscription'], gives: [null, null, CONTEXT] },
    },
  ],
} satisfies StackAdapter;

export default graphqlServers;
