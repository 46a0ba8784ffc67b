import type { EffectMatcher, ExternalName, StackAdapter } from '../adapter.js';

interface Client {
  readonly module: string;
  readonly type: ExternalName;
  /** The client of version 2. */
  readonly old: ExternalName;
  readonly bus: string;
  readonly commands: readonly string[];
  readonly destination: string;
  readonly message: string;
  readonly unless?: string;
}

const clients: readonly Client[] = [
  {
    module: '@aws-sdk/client-sns',
    type: '@aws-sdk/client-sns:SNSClient',
    old: 'aws-sdk:SNS',
    bus: 'aws-sns',
    commands: ['Publish', 'PublishBatch'],
    destination: 'TopicArn',
    message: 'Message',
    unless: 'PhoneNumber',
  },
  {
    module: '@aws-sdk/client-sqs',
    type: '@aws-sdk/client-sqs:SQSClient',
    old: 'aws-sdk:SQS',
    bus: 'aws-sqs',
    commands: ['SendMessage', 'SendMessageBatch'],
    destination: 'QueueUrl',
    message: 'MessageBody',
  },
  {
    module: '@aws-sdk/client-eventbridge',
    type: '@aws-sdk/client-eventbridge:EventBridgeClient',
    old: 'aws-sdk:EventBridge',
    bus: 'aws-eventbridge',
    commands: ['PutEvents'],
    destination: 'DetailType',
    message: 'Detail',
  },
  {
    module: '@aws-sdk/client-kinesis',
    type: '@aws-sdk/client-kinesis:KinesisClient',
    old: 'aws-sdk:Kinesis',
    bus: 'aws-kinesis',
    commands: ['PutRecord', 'PutRecords'],
    destination: 'StreamName',
    message: 'Data',
  },
  {
    module: '@aws-sdk/client-firehose',
    type: '@aws-sdk/client-firehose:FirehoseClient',
    old: 'aws-sdk:Firehose',
    bus: 'aws-firehose',
    commands: ['PutRecord', 'PutRecordBatch'],
    destination: 'DeliveryStreamName',
    message: 'Record',
  },
  {
    module: '@aws-sdk/client-sfn',
    type: '@aws-sdk/client-sfn:SFNClient',
    old: 'aws-sdk:StepFunctions',
    bus: 'aws-sfn',
    commands: ['StartExecution', 'StartSyncExecution'],
    destination: 'stateMachineArn',
    message: 'input',
  },
  {
    module: '@aws-sdk/client-batch',
    type: '@aws-sdk/client-batch:BatchClient',
    old: 'aws-sdk:Batch',
    bus: 'aws-batch',
    commands: ['SubmitJob'],
    destination: 'jobQueue',
    message: 'parameters',
  },
  {
    module: '@aws-sdk/client-scheduler',
    type: '@aws-sdk/client-scheduler:SchedulerClient',
    old: 'aws-sdk:Scheduler',
    bus: 'aws-scheduler',
    commands: ['CreateSchedule'],
    destination: 'Name',
    message: 'Target',
  },
  {
    module: '@aws-sdk/client-iot-data-plane',
    type: '@aws-sdk/client-iot-data-plane:IoTDataPlaneClient',
    old: 'aws-sdk:IotData',
    bus: 'aws-iot',
    commands: ['Publish'],
    destination: 'topic',
    message: 'payload',
  },
];

/**
 * What the AWS SDK sends to others: SNS, SQS, EventBridge, Kinesis, Firehose, Batch and Step Functions; commands of version 3, methods of version 2. And events of SST, by the typings of
 * its versions 2 (`node/event-bus`) and 3 (`aws/bus`).
 * @see https://docs.aws.amazon.com/AWSJavaScriptSDK/v3/latest/
 */
const awsMessaging = {
  name: 'aws-messaging',
  enablers: [
    '@aws-sdk/client-sns',
    '@aws-sdk/client-sqs',
    '@aws-sdk/client-eventbridge',
    '@aws-sdk/client-kinesis',
    '@aws-sdk/client-firehose',
    '@aws-sdk/client-sfn',
    '@aws-sdk/client-batch',
    '@aws-sdk/client-scheduler',
    '@aws-sdk/client-iot-data-plane',
    'aws-sdk',
    'sqs-producer',
    'sqs-consumer',
    '@ssut/nestjs-sqs',
    'sst',
  ],
  types: {
    'sst:EventBuilder': { members: { '()': 'sst:Event' }, targetOf: [''] },
    '@aws-lambda-powertools/tracer:Tracer': {
      members: {
        'captureAWSv3Client()': 'argument:0',
        'captureAWS()': 'argument:0',
        'captureAWSClient()': 'argument:0',
      },
    },
  },
  functions: {
    'sst:createEventBuilder': 'sst:EventBuilder',
    'sqs-producer:Producer.create': 'sqs-producer:Producer',
    'sqs-consumer:Consumer.create': 'sqs-consumer:Consumer',
    // What traces a client gives it back, and what guards a function against being run twice, that function.
    '@aws-lambda-powertools/idempotency:makeIdempotent': 'argument:0',
    ...Object.fromEntries(
      ['aws-xray-sdk', 'aws-xray-sdk-core'].flatMap((module) =>
        ['captureAWS', 'captureAWSClient', 'captureAWSv3Client'].map((name) => [
          `${module}:${name}`,
          'argument:0' as const,
        ]),
      ),
    ),
  },
  madeFor: {
    'sqs-producer:Producer.create': [{ argument: 0, property: 'queueUrl' }],
    'sqs-producer:Producer': [{ argument: 0, property: 'queueUrl' }],
  },
  paths: Object.fromEntries(
    ['SNS', 'SQS', 'EventBridge', 'Kinesis', 'Firehose', 'Batch', 'StepFunctions'].map((name) => [
      `aws-sdk/clients/${name.toLowerCase()}`,
      `aws-sdk:${name}` as const,
    ]),
  ),
  aliases: {
    '@aws-sdk/client-batch:Batch': '@aws-sdk/client-batch:BatchClient',
    '@aws-sdk/client-sns:SNS': '@aws-sdk/client-sns:SNSClient',
    '@aws-sdk/client-sqs:SQS': '@aws-sdk/client-sqs:SQSClient',
    '@aws-sdk/client-eventbridge:EventBridge': '@aws-sdk/client-eventbridge:EventBridgeClient',
    '@aws-sdk/client-kinesis:Kinesis': '@aws-sdk/client-kinesis:KinesisClient',
    '@aws-sdk/client-sfn:SFN': '@aws-sdk/client-sfn:SFNClient',
    '@aws-sdk/client-firehose:Firehose': '@aws-sdk/client-firehose:FirehoseClient',
    '@aws-sdk/client-scheduler:Scheduler': '@aws-sdk/client-scheduler:SchedulerClient',
    '@aws-sdk/client-iot-data-plane:IoTDataPlane': '@aws-sdk/client-iot-data-plane:IoTDataPlaneClient',
  },
  effects: [
    ...clients.map((client): EffectMatcher => ({
      effect: 'publish',
      on: [client.type],
      call: ['send'],
      commands: client.commands.map((name): ExternalName => `${client.module}:${name}Command`),
      bus: client.bus,
      transport: 'broker',
      destination: [{ argument: 0, property: client.destination }],
      message: { argument: 0, property: client.message },
      ...(client.unless === undefined ? {} : { unless: { argument: 0, property: client.unless } }),
    })),
    // The aggregated clients of version 3, and those of version 2, have a method for each command.
    ...clients.map((client): EffectMatcher => ({
      effect: 'publish',
      on: [client.type, client.old],
      call: client.commands.map((name) => name.charAt(0).toLowerCase() + name.slice(1)),
      bus: client.bus,
      transport: 'broker',
      destination: [{ argument: 0, property: client.destination }],
      message: { argument: 0, property: client.message },
      ...(client.unless === undefined ? {} : { unless: { argument: 0, property: client.unless } }),
    })),
    {
      effect: 'publish',
      on: ['sst:Event'],
      call: ['publish'],
      bus: 'aws-eventbridge',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: 0,
    },
    {
      effect: 'publish',
      on: ['sst:bus'],
      call: ['publish'],
      bus: 'aws-eventbridge',
      transport: 'broker',
      destination: [1, 0],
      message: 2,
    },
    {
      effect: 'publish',
      on: ['@ssut/nestjs-sqs:SqsService'],
      call: ['send'],
      bus: 'aws-sqs',
      transport: 'broker',
      destination: [0],
      message: { argument: 1, property: 'body' },
    },
    {
      effect: 'publish',
      on: ['sqs-producer:Producer'],
      call: ['send'],
      bus: 'aws-sqs',
      transport: 'broker',
      destination: [],
      isForOne: true,
      message: 0,
    },
  ],
  subscribers: [
    { by: 'decorator', decorator: '@ssut/nestjs-sqs:SqsMessageHandler', bus: 'aws-sqs', destination: [0] },
    {
      by: 'call',
      on: ['sqs-consumer:*'],
      call: ['Consumer.create'],
      bus: 'aws-sqs',
      destination: [{ argument: 0, property: 'queueUrl' }],
      callback: [
        { argument: 0, property: 'handleMessage' },
        { argument: 0, property: 'handleMessageBatch' },
      ],
    },
    {
      by: 'call',
      on: ['sqs-consumer:Consumer'],
      call: [''],
      bus: 'aws-sqs',
      destination: [{ argument: 0, property: 'queueUrl' }],
      callback: [
        { argument: 0, property: 'handleMessage' },
        { argument: 0, property: 'handleMessageBatch' },
      ],
    },
  ],
  entries: [{ decorator: '@ssut/nestjs-sqs:SqsMessageHandler', entry: 'subscriber' }],
} satisfies StackAdapter;

export default awsMessaging;
