import type { StackAdapter } from '../adapter.js';

/** What a function of Azure has the host send when it is done, by the functions of `output` that make it (`types/output.d.ts` of `@azure/functions`). */
const OUTPUTS = {
  storageQueue: '@azure/functions:StorageQueueOutput',
  serviceBusQueue: '@azure/functions:ServiceBusQueueOutput',
  serviceBusTopic: '@azure/functions:ServiceBusTopicOutput',
  eventHub: '@azure/functions:EventHubOutput',
  eventGrid: '@azure/functions:EventGridOutput',
} as const;

/**
 * Azure Service Bus, Event Hubs, Event Grid and Storage Queues; and the clients that were there before, azure-sb and azure-storage (`lib/servicebusservice.js`, `lib/services/queue/queueservice.js`), also as parts of `azure`.
 * @see https://learn.microsoft.com/javascript/api/overview/azure/service-bus-readme
 */
const azureMessaging = {
  name: 'azure-messaging',
  enablers: [
    '@azure/service-bus',
    '@azure/event-hubs',
    '@azure/eventgrid',
    '@azure/storage-queue',
    '@azure/functions',
    'azure-sb',
  ],
  types: {
    '@azure/service-bus:ServiceBusClient': {
      members: {
        'createSender()': '@azure/service-bus:ServiceBusSender',
        'createReceiver()': '@azure/service-bus:ServiceBusReceiver',
      },
      targetOf: ['createSender', 'createReceiver'],
    },
    '@azure/service-bus:ServiceBusReceiver': {
      members: { 'getMessageIterator()': '@azure/service-bus:MessageIterator' },
    },
    '@azure/functions:InvocationContext': {
      members: { extraOutputs: '@azure/functions:InvocationContextExtraOutputs' },
    },
    '@azure/storage-queue:QueueServiceClient': {
      members: { 'getQueueClient()': '@azure/storage-queue:QueueClient' },
      targetOf: ['getQueueClient'],
    },
  },
  functions: {
    ...Object.fromEntries(Object.entries(OUTPUTS).map(([name, type]) => [`@azure/functions:output.${name}`, type])),
    'azure-sb:createServiceBusService': 'azure-sb:ServiceBusService',
    'azure:createServiceBusService': 'azure-sb:ServiceBusService',
    'azure-storage:createQueueService': 'azure-storage:QueueService',
    'azure:createQueueService': 'azure-storage:QueueService',
    '@azure/storage-queue:QueueServiceClient.fromConnectionString': '@azure/storage-queue:QueueServiceClient',
  },
  madeFor: {
    '@azure/event-hubs:EventHubProducerClient': [1],
    '@azure/event-hubs:EventHubBufferedProducerClient': [1],
    '@azure/storage-queue:QueueClient': [1],
  },
  effects: [
    {
      effect: 'publish',
      on: ['@azure/service-bus:ServiceBusSender'],
      call: ['sendMessages', 'scheduleMessages'],
      bus: 'azure-service-bus',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: ['@azure/event-hubs:EventHubProducerClient'],
      call: ['sendBatch'],
      bus: 'azure-event-hubs',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: ['@azure/event-hubs:EventHubBufferedProducerClient'],
      call: ['enqueueEvent', 'enqueueEvents'],
      bus: 'azure-event-hubs',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: ['@azure/eventgrid:EventGridPublisherClient'],
      call: ['send'],
      bus: 'azure-event-grid',
      transport: 'broker',
      destination: [
        { argument: 0, property: 'eventType' },
        { argument: 0, property: 'type' },
      ],
      message: 0,
    },
    {
      effect: 'publish',
      on: ['@azure/storage-queue:QueueClient'],
      call: ['sendMessage'],
      bus: 'azure-storage-queue',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: ['@azure/functions:InvocationContextExtraOutputs'],
      call: ['set'],
      commands: Object.values(OUTPUTS),
      bus: 'azure-functions',
      transport: 'broker',
      destination: [],
      message: 1,
    },
    {
      effect: 'publish',
      on: ['azure-sb:ServiceBusService'],
      call: ['sendQueueMessage', 'sendTopicMessage'],
      bus: 'azure-service-bus',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: ['azure-storage:QueueService'],
      call: ['createMessage'],
      bus: 'azure-storage-queue',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: ['@azure/service-bus:ServiceBusReceiver'],
      call: ['subscribe'],
      bus: 'azure-service-bus',
      destination: [],
      callback: [{ argument: 0, property: 'processMessage' }],
    },
    { by: 'loop', on: ['@azure/service-bus:MessageIterator'], bus: 'azure-service-bus' },
    {
      by: 'call',
      on: ['@azure/event-hubs:EventHubConsumerClient'],
      call: ['subscribe'],
      bus: 'azure-event-hubs',
      destination: [],
      callback: [
        { argument: 0, property: 'processEvents' },
        { argument: 1, property: 'processEvents' },
      ],
    },
  ],
} satisfies StackAdapter;

export default azureMessaging;
