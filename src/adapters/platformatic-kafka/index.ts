import type { StackAdapter } from '../adapter.js';

/**
 * @platformatic/kafka: each message names its topic.
 * @see https://github.com/platformatic/kafka/blob/main/docs/producer.md
 */
const platformaticKafka = {
  name: 'platformatic-kafka',
  enablers: ['@platformatic/kafka'],
  types: {
    '@platformatic/kafka:Producer': { members: { 'beginTransaction()': '@platformatic/kafka:Transaction' } },
    '@platformatic/kafka:Consumer': { members: { 'consume()': '@platformatic/kafka:MessagesStream' } },
  },
  effects: [
    {
      effect: 'publish',
      on: ['@platformatic/kafka:Producer', '@platformatic/kafka:Transaction'],
      call: ['send'],
      bus: 'platformatic-kafka',
      transport: 'broker',
      destination: [{ argument: 0, property: 'topic' }],
      message: { argument: 0, property: 'messages' },
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['@platformatic/kafka:MessagesStream'],
      call: ['on', 'addListener'],
      events: ['data'],
      bus: 'platformatic-kafka',
      destination: [],
      callback: [1],
    },
    { by: 'loop', on: ['@platformatic/kafka:MessagesStream'], bus: 'platformatic-kafka' },
  ],
} satisfies StackAdapter;

export default platformaticKafka;
