import type { StackAdapter } from '../adapter.js';

const TOPIC = '@google-cloud/pubsub:Topic';

/**
 * Google Cloud Pub/Sub and Cloud Tasks.
 * @see https://cloud.google.com/nodejs/docs/reference/pubsub/latest
 */
const googleCloud = {
  name: 'google-cloud',
  enablers: ['@google-cloud/pubsub', '@google-cloud/tasks'],
  types: {
    '@google-cloud/pubsub:PubSub': {
      members: {
        'topic()': TOPIC,
        'createTopic()': `list:${TOPIC}`,
        'subscription()': '@google-cloud/pubsub:Subscription',
      },
      targetOf: ['topic', 'createTopic', 'subscription'],
    },
    '@google-cloud/tasks:CloudTasksClient': { members: { 'queuePath()': 'argument:2' } },
    '@google-cloud/pubsub:v1.PublisherClient': {
      members: { 'projectTopicPath()': 'argument:1', 'topicPath()': 'argument:1' },
    },
    'firebase-admin:Functions': { members: { 'taskQueue()': 'firebase-admin:TaskQueue' }, targetOf: ['taskQueue'] },
    [TOPIC]: {
      members: {
        'get()': `list:${TOPIC}`,
        'create()': `list:${TOPIC}`,
        'subscription()': '@google-cloud/pubsub:Subscription',
      },
    },
  },
  aliases: Object.fromEntries(
    ['v2', 'v2beta2', 'v2beta3'].map((version) => [
      `@google-cloud/tasks:${version}.CloudTasksClient`,
      '@google-cloud/tasks:CloudTasksClient' as const,
    ]),
  ),
  functions: {
    'firebase-admin:getFunctions': 'firebase-admin:Functions',
    'firebase-admin:functions': 'firebase-admin:Functions',
  },
  effects: [
    {
      effect: 'publish',
      on: ['@google-cloud/pubsub:v1.PublisherClient'],
      call: ['publish'],
      bus: 'google-pubsub',
      transport: 'broker',
      destination: [{ argument: 0, property: 'topic' }],
      message: { argument: 0, property: 'messages' },
    },
    {
      effect: 'publish',
      on: ['firebase-admin:TaskQueue'],
      call: ['enqueue'],
      bus: 'google-tasks',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: [TOPIC],
      call: ['publishMessage', 'publish', 'publishJSON'],
      bus: 'google-pubsub',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: ['@google-cloud/tasks:CloudTasksClient'],
      call: ['createTask'],
      bus: 'google-tasks',
      transport: 'broker',
      destination: [{ argument: 0, property: 'parent' }],
      message: { argument: 0, property: 'task' },
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['@google-cloud/pubsub:Subscription'],
      call: ['on'],
      events: ['message'],
      bus: 'google-pubsub',
      destination: [],
      callback: [1],
    },
  ],
} satisfies StackAdapter;

export default googleCloud;
