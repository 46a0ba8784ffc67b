import type { StackAdapter } from '../adapter.js';

/**
 * Rascal over amqplib: publications are named in its configuration.
 * @see https://github.com/onebeyond/rascal
 */
const rascal = {
  name: 'rascal',
  enablers: ['rascal'],
  types: {
    'rascal:BrokerAsPromised': {
      members: { 'subscribe()': 'rascal:SubscriberSession' },
      targetOf: ['subscribe'],
      callbacks: ['subscribe'],
    },
  },
  aliases: {
    'rascal:SubscriberSessionAsPromised': 'rascal:SubscriberSession',
    'rascal:Broker': 'rascal:BrokerAsPromised',
  },
  functions: {
    'rascal:BrokerAsPromised.create': 'rascal:BrokerAsPromised',
    'rascal:Broker.create': 'rascal:BrokerAsPromised',
    'rascal:createBrokerAsPromised': 'rascal:BrokerAsPromised',
    'rascal:createBroker': 'rascal:BrokerAsPromised',
  },
  effects: [
    {
      effect: 'publish',
      on: ['rascal:BrokerAsPromised'],
      call: ['publish', 'forward'],
      bus: 'rascal',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['rascal:SubscriberSession'],
      call: ['on'],
      events: ['message'],
      bus: 'rascal',
      destination: [],
      callback: [1],
    },
  ],
} satisfies StackAdapter;

export default rascal;
