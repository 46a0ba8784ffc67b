import type { ExternalName, StackAdapter } from '../adapter.js';

const PRODUCERS: readonly ExternalName[] = ['kafka-node:Producer', 'kafka-node:ProducerStream'];

/**
 * kafka-node and no-kafka, which many services of before KafkaJS have. Facts from their typings (`types/index.d.ts`, `types/producer.d.ts`): `send([{ topic, messages }], callback)`, and
 * `send({ topic, message: { value } })`.
 * @see https://github.com/SOHU-Co/kafka-node#producer
 */
const kafkaNode = {
  name: 'kafka-node',
  enablers: ['kafka-node', 'no-kafka'],
  types: { 'kafka-node:Consumer': { members: {} }, 'kafka-node:ConsumerStream': { members: {} } },
  aliases: {
    'kafka-node:HighLevelProducer': 'kafka-node:Producer',
    'kafka-node:HighLevelConsumer': 'kafka-node:Consumer',
    'kafka-node:ConsumerGroup': 'kafka-node:Consumer',
    'kafka-node:ConsumerGroupStream': 'kafka-node:ConsumerStream',
  },
  effects: [
    {
      effect: 'publish',
      on: PRODUCERS,
      call: ['send', 'sendPayload'],
      bus: 'kafka-node',
      transport: 'broker',
      destination: [{ argument: 0, property: 'topic' }],
      message: { argument: 0, property: 'messages' },
    },
    {
      effect: 'publish',
      on: ['kafka-node:ProducerStream'],
      call: ['write'],
      bus: 'kafka-node',
      transport: 'broker',
      destination: [{ argument: 0, property: 'topic' }],
      message: { argument: 0, property: 'messages' },
    },
    {
      effect: 'publish',
      on: ['no-kafka:Producer'],
      call: ['send'],
      bus: 'no-kafka',
      transport: 'broker',
      destination: [{ argument: 0, property: 'topic' }],
      message: { argument: 0, property: 'message' },
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['kafka-node:Consumer'],
      call: ['on'],
      events: ['message'],
      bus: 'kafka-node',
      destination: [],
      callback: [1],
    },
    {
      by: 'call',
      on: ['kafka-node:ConsumerStream'],
      call: ['on'],
      events: ['data'],
      bus: 'kafka-node',
      destination: [],
      callback: [1],
    },
    {
      by: 'call',
      on: ['no-kafka:SimpleConsumer'],
      call: ['subscribe'],
      bus: 'no-kafka',
      destination: [0],
      callback: [1, 2, 3],
    },
    {
      by: 'call',
      on: ['no-kafka:GroupConsumer'],
      call: ['init'],
      bus: 'no-kafka',
      destination: [{ argument: 0, property: 'subscriptions' }],
      callback: [{ argument: 0, property: 'handler' }],
    },
  ],
} satisfies StackAdapter;

export default kafkaNode;
