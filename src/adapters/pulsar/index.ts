import type { StackAdapter } from '../adapter.js';

/**
 * Apache Pulsar: a producer is made for one topic.
 * @see https://pulsar.apache.org/docs/client-libraries-node/
 */
const pulsar = {
  name: 'pulsar',
  enablers: ['pulsar-client'],
  types: {
    'pulsar-client:Client': {
      members: { 'createProducer()': 'pulsar-client:Producer', 'subscribe()': 'pulsar-client:Consumer' },
      targetAt: {
        createProducer: [{ argument: 0, property: 'topic' }],
        subscribe: [{ argument: 0, property: 'topic' }],
      },
    },
  },
  effects: [
    {
      effect: 'publish',
      on: ['pulsar-client:Producer'],
      call: ['send'],
      bus: 'pulsar',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: { argument: 0, property: 'data' },
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['pulsar-client:Client'],
      call: ['subscribe'],
      bus: 'pulsar',
      destination: [{ argument: 0, property: 'topic' }],
      callback: [{ argument: 0, property: 'listener' }],
    },
  ],
} satisfies StackAdapter;

export default pulsar;
