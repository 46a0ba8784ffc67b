import type { StackAdapter } from '../adapter.js';
import type { EntryMatcher } from '../wiring.js';

const ROUTING = ['Get', 'Post', 'Put', 'Patch', 'Delete', 'Head', 'All', 'Method'].map((name): EntryMatcher => ({
  decorator: `routing-controllers:${name}`,
  entry: 'http',
}));
const TSOA = ['tsoa', '@tsoa/runtime'].flatMap((module) =>
  ['Get', 'Post', 'Put', 'Patch', 'Delete', 'Head', 'Options'].map((name): EntryMatcher => ({
    decorator: `${module}:${name}`,
    entry: 'http',
  })),
);
const GRAPHQL = ['Query', 'Mutation', 'Subscription', 'FieldResolver'].map((name): EntryMatcher => ({
  decorator: `type-graphql:${name}`,
  entry: 'http',
}));

/**
 * Controllers and resolvers that are classes with decorators: routing-controllers, TSOA, TypeGraphQL.
 * @see https://github.com/typestack/routing-controllers#readme
 */
const routingControllers = {
  name: 'routing-controllers',
  enablers: ['routing-controllers', 'tsoa', '@tsoa/runtime', 'type-graphql'],
  entries: [...ROUTING, ...TSOA, ...GRAPHQL],
} satisfies StackAdapter;

export default routingControllers;
