import type { ExternalName, StackAdapter } from '../adapter.js';

const PRODUCERS: readonly ExternalName[] = ['kafkajs:Producer', 'kafkajs:Transaction'];

/**
 * KafkaJS, and the same interface of @confluentinc/kafka-javascript. `send` of a producer or of its transaction; `run` hands each message to its callback.
 * @see https://kafka.js.org/docs/producing
 */
const kafkajs = {
  name: 'kafkajs',
  enablers: ['kafkajs', '@confluentinc/kafka-javascript'],
  types: {
    'kafkajs:Kafka': { members: { 'producer()': 'kafkajs:Producer', 'consumer()': 'kafkajs:Consumer' } },
    'kafkajs:Producer': { members: { 'transaction()': 'kafkajs:Transaction' } },
    // Consumers read only what is committed, unless they ask otherwise: https://kafka.js.org/docs/transactions
    'kafkajs:Transaction': { members: {}, sentBy: ['commit'] },
  },
  aliases: {
    '@confluentinc/kafka-javascript:KafkaJS.Kafka': 'kafkajs:Kafka',
    '@confluentinc/kafka-javascript:KafkaJS.Producer': 'kafkajs:Producer',
    '@confluentinc/kafka-javascript:KafkaJS.Consumer': 'kafkajs:Consumer',
  },
  effects: [
    {
      effect: 'publish',
      on: PRODUCERS,
      call: ['send', 'sendBatch'],
      bus: 'kafkajs',
      transport: 'broker',
      destination: [{ argument: 0, property: 'topic' }],
      message: { argument: 0, property: 'messages' },
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['kafkajs:Consumer'],
      call: ['subscribe'],
      bus: 'kafkajs',
      destination: [
        { argument: 0, property: 'topic' },
        { argument: 0, property: 'topics' },
      ],
      callback: [],
    },
    {
      by: 'call',
      on: ['kafkajs:Consumer'],
      call: ['run'],
      bus: 'kafkajs',
      destination: [],
      callback: [
        { argument: 0, property: 'eachMessage' },
        { argument: 0, property: 'eachBatch' },
      ],
    },
  ],
} satisfies StackAdapter;

export default kafkajs;
