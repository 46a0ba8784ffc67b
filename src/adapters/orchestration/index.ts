import type { ArgumentPath, StackAdapter } from '../adapter.js';

const ZEEBE = 'zeebe-node:ZBClient';
/** What a process is called, by the versions of the client. */
const PROCESS: readonly ArgumentPath[] = [
  0,
  { argument: 0, property: 'bpmnProcessId' },
  { argument: 0, property: 'processDefinitionId' },
];

/**
 * What starts work elsewhere: Temporal workflows, Dapr publishes, processes of Camunda 8. Facts on these from the typings of `zeebe-node` (`ZBClient.d.ts`) and `@camunda8/sdk`
 * (`ZeebeGrpcClient.d.ts`, `CamundaRestClient.d.ts`), on Workflow DevKit from those of `workflow` (`api.d.ts`), and on Azure from those of `durable-functions`
 * (`DurableClient.d.ts`, `durableorchestrationclient.d.ts`).
 * @see https://docs.temporal.io/develop/typescript/temporal-client
 */
const orchestration = {
  name: 'orchestration',
  enablers: [
    '@temporalio/client',
    'nestjs-temporal-core',
    '@dapr/dapr',
    'dapr-client',
    'zeebe-node',
    '@camunda8/sdk',
    'workflow',
    'durable-functions',
  ],
  types: {
    'nestjs-temporal-core:TemporalService': { members: { client: 'nestjs-temporal-core:TemporalClientService' } },
    'nestjs-temporal-core:TemporalClientService': { members: { 'getRawClient()': '@temporalio/client:Client' } },
    '@temporalio/client:Client': {
      members: { workflow: '@temporalio/client:WorkflowClient', schedule: '@temporalio/client:ScheduleClient' },
    },
    '@temporalio/client:WorkflowClient': { members: { 'getHandle()': '@temporalio/client:WorkflowHandle' } },
    '@dapr/dapr:DaprClient': { members: { pubsub: '@dapr/dapr:PubSub' } },
    '@camunda8/sdk:Camunda8': {
      members: {
        'getZeebeGrpcApiClient()': ZEEBE,
        'getCamundaRestClient()': ZEEBE,
        'getOrchestrationClusterApiClient()': ZEEBE,
      },
    },
  },
  aliases: {
    'durable-functions:DurableOrchestrationClient': 'durable-functions:DurableClient',
    'dapr-client:DaprClient': '@dapr/dapr:DaprClient',
    '@camunda8/sdk:Zeebe.ZeebeGrpcClient': ZEEBE,
    '@camunda8/sdk:ZeebeGrpcClient': ZEEBE,
    '@camunda8/sdk:CamundaRestClient': ZEEBE,
  },
  functions: {
    'durable-functions:getClient': 'durable-functions:DurableClient',
    '@temporalio/workflow:defineSignal': 'argument:0',
    '@temporalio/common:defineSignal': 'argument:0',
  },
  effects: [
    {
      effect: 'publish',
      on: ['@temporalio/client:WorkflowClient'],
      call: ['start', 'signalWithStart'],
      bus: 'temporal',
      transport: 'broker',
      destination: [0, { argument: 1, property: 'taskQueue' }],
      message: { argument: 1, property: 'args' },
    },
    {
      effect: 'publish',
      on: ['@temporalio/client:WorkflowHandle'],
      call: ['signal'],
      bus: 'temporal',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'request',
      on: ['@temporalio/client:WorkflowHandle'],
      call: ['executeUpdate'],
      bus: 'temporal',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: ['@temporalio/client:ScheduleClient'],
      call: ['create'],
      bus: 'temporal',
      transport: 'broker',
      destination: [{ argument: 0, property: 'scheduleId' }],
      repeats: { by: [{ argument: 0, property: 'scheduleId' }] },
      message: { argument: 0, property: 'action' },
    },
    {
      effect: 'request',
      on: ['@temporalio/client:WorkflowClient'],
      call: ['execute'],
      bus: 'temporal',
      transport: 'broker',
      destination: [0],
      message: { argument: 1, property: 'args' },
    },
    {
      effect: 'publish',
      on: ['durable-functions:DurableClient'],
      call: ['startNew', 'raiseEvent'],
      bus: 'durable-functions',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: ['workflow:*'],
      call: ['start'],
      bus: 'workflow',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: ['@dapr/dapr:PubSub'],
      call: ['publish', 'publishBulk'],
      bus: 'dapr',
      transport: 'broker',
      destination: [1],
      message: 2,
    },
    {
      effect: 'publish',
      on: ['@dapr/dapr:DaprWorkflowClient'],
      call: ['scheduleNewWorkflow'],
      bus: 'dapr',
      transport: 'broker',
      destination: [0],
      message: 1,
    },
    {
      effect: 'publish',
      on: [ZEEBE],
      call: ['publishMessage', 'publishStartMessage', 'correlateMessage'],
      bus: 'zeebe',
      transport: 'broker',
      destination: [{ argument: 0, property: 'name' }],
      message: { argument: 0, property: 'variables' },
    },
    {
      effect: 'publish',
      on: [ZEEBE],
      call: ['createProcessInstance', 'createWorkflowInstance'],
      bus: 'zeebe',
      transport: 'broker',
      destination: PROCESS,
      message: { argument: 0, property: 'variables' },
    },
    {
      effect: 'request',
      on: [ZEEBE],
      call: ['createProcessInstanceWithResult', 'createWorkflowInstanceWithResult'],
      bus: 'zeebe',
      transport: 'broker',
      destination: PROCESS,
      message: { argument: 0, property: 'variables' },
    },
    {
      effect: 'publish',
      on: [ZEEBE],
      call: ['broadcastSignal'],
      bus: 'zeebe',
      transport: 'broker',
      destination: [{ argument: 0, property: 'signalName' }],
      message: { argument: 0, property: 'variables' },
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: [ZEEBE],
      call: ['createWorker'],
      bus: 'zeebe',
      destination: [{ argument: 0, property: 'taskType' }],
      callback: [{ argument: 0, property: 'taskHandler' }],
    },
    {
      by: 'call',
      on: [ZEEBE],
      call: ['createJobWorker'],
      bus: 'zeebe',
      destination: [{ argument: 0, property: 'type' }],
      callback: [{ argument: 0, property: 'jobHandler' }],
    },
  ],
} satisfies StackAdapter;

export default orchestration;
