import type { ArgumentPath, StackAdapter } from '../adapter.js';

const TOPIC_OF_STREAM: readonly ArgumentPath[] = [{ argument: 2, property: 'topic' }];

/**
 * node-rdkafka, and its interface in @confluentinc/kafka-javascript: `produce(topic, partition, message, key)`.
 * @see https://github.com/Blizzard/node-rdkafka#producing-messages
 */
const nodeRdkafka = {
  name: 'node-rdkafka',
  enablers: ['node-rdkafka', '@confluentinc/kafka-javascript'],
  types: {
    'node-rdkafka:KafkaConsumer': { members: {} },
    'node-rdkafka:ConsumerStream': { members: {} },
    'node-rdkafka:ProducerStream': { members: {} },
  },
  functions: {
    'node-rdkafka:createWriteStream': 'node-rdkafka:ProducerStream',
    'node-rdkafka:Producer.createWriteStream': 'node-rdkafka:ProducerStream',
    '@confluentinc/kafka-javascript:createWriteStream': 'node-rdkafka:ProducerStream',
    '@confluentinc/kafka-javascript:Producer.createWriteStream': 'node-rdkafka:ProducerStream',
    'node-rdkafka:createReadStream': 'node-rdkafka:ConsumerStream',
    'node-rdkafka:KafkaConsumer.createReadStream': 'node-rdkafka:ConsumerStream',
  },
  aliases: {
    '@confluentinc/kafka-javascript:KafkaConsumer': 'node-rdkafka:KafkaConsumer',
    'node-rdkafka:HighLevelProducer': 'node-rdkafka:Producer',
    '@confluentinc/kafka-javascript:Producer': 'node-rdkafka:Producer',
    '@confluentinc/kafka-javascript:HighLevelProducer': 'node-rdkafka:Producer',
  },
  madeFor: {
    'node-rdkafka:createWriteStream': TOPIC_OF_STREAM,
    'node-rdkafka:Producer.createWriteStream': TOPIC_OF_STREAM,
    '@confluentinc/kafka-javascript:createWriteStream': TOPIC_OF_STREAM,
    '@confluentinc/kafka-javascript:Producer.createWriteStream': TOPIC_OF_STREAM,
  },
  effects: [
    {
      effect: 'publish',
      on: ['node-rdkafka:Producer'],
      call: ['produce'],
      bus: 'node-rdkafka',
      transport: 'broker',
      destination: [0],
      message: 2,
    },
    {
      effect: 'publish',
      on: ['node-rdkafka:ProducerStream'],
      call: ['write'],
      bus: 'node-rdkafka',
      transport: 'broker',
      destination: [{ argument: 0, property: 'topic' }],
      isForOne: true,
      message: 0,
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['node-rdkafka:KafkaConsumer', 'node-rdkafka:ConsumerStream'],
      call: ['on'],
      events: ['data'],
      bus: 'node-rdkafka',
      destination: [],
      callback: [1],
    },
    {
      by: 'call',
      on: ['node-rdkafka:KafkaConsumer'],
      call: ['consume'],
      bus: 'node-rdkafka',
      destination: [],
      callback: [0, 1],
    },
    { by: 'loop', on: ['node-rdkafka:ConsumerStream'], bus: 'node-rdkafka' },
  ],
} satisfies StackAdapter;

export default nodeRdkafka;
