import type { StackAdapter } from '../adapter.js';

/**
 * graphql-subscriptions: events for the subscribers of this process. Apollo Server 2 and GraphQL Yoga 1 hand it on. Through Redis, see `redis-messaging`.
 * @see https://github.com/apollographql/graphql-subscriptions
 */
const graphqlSubscriptions = {
  name: 'graphql-subscriptions',
  enablers: ['graphql-subscriptions'],
  aliases: {
    'graphql-subscriptions:PubSubEngine': 'graphql-subscriptions:PubSub',
    'apollo-server:PubSub': 'graphql-subscriptions:PubSub',
    'apollo-server-express:PubSub': 'graphql-subscriptions:PubSub',
    'apollo-server-koa:PubSub': 'graphql-subscriptions:PubSub',
    'graphql-yoga:PubSub': 'graphql-subscriptions:PubSub',
  },
  effects: [
    {
      effect: 'publish',
      on: ['graphql-subscriptions:PubSub'],
      call: ['publish'],
      bus: 'graphql-subscriptions',
      transport: 'in-process',
      destination: [0],
      message: 1,
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['graphql-subscriptions:PubSub'],
      call: ['subscribe'],
      bus: 'graphql-subscriptions',
      destination: [0],
      callback: [1],
    },
  ],
} satisfies StackAdapter;

export default graphqlSubscriptions;
