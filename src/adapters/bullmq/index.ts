import type { StackAdapter } from '../adapter.js';

const WORKER = { members: { 'on()': 'this' }, completes: { bus: 'bullmq', events: ['completed', 'global:completed'] } } as const;

/** BullMQ, Bull, Bee-Queue, Kue and node-resque, which Actionhero runs its tasks by: jobs in Redis, which no transaction of the database covers. A worker takes every job of its queue, whatever the name of the job. */
const bullmq = {
  name: 'bullmq',
  title: 'BullMQ, Bull, Bee-Queue, Kue, node-resque',
  docs: 'https://docs.bullmq.io/guide/queues',
  language: 'ts',
  enablers: ['bullmq', 'bull', '@nestjs/bullmq', '@nestjs/bull', 'bee-queue', 'kue', 'node-resque', 'actionhero', '@taskforcesh/bullmq-pro'],
  types: { 'bullmq:Worker': WORKER, 'bullmq:QueueEvents': WORKER, 'bull:Queue': WORKER,
    'bee-queue:Queue': { members: { 'createJob()': 'bee-queue:Job' } }, 'bee-queue:Job': { members: {}, fluent: true },
    'kue:Queue': { members: { 'create()': 'kue:Job', 'createJob()': 'kue:Job' }, targetOf: ['create', 'createJob'] }, 'kue:Job': { members: {}, fluent: true } },
  madeFor: { 'bullmq:QueueEvents': [0] },
  aliases: { 'bull:default': 'bull:Queue', 'bull:*': 'bull:Queue', 'bullmq:QueuePro': 'bullmq:Queue', '@taskforcesh/bullmq-pro:QueuePro': 'bullmq:Queue', '@taskforcesh/bullmq-pro:WorkerPro': 'bullmq:Worker', '@taskforcesh/bullmq-pro:FlowProducerPro': 'bullmq:FlowProducer', 'bee-queue:default': 'bee-queue:Queue', 'bee-queue:*': 'bee-queue:Queue' },
  functions: { 'kue:createQueue': 'kue:Queue', 'bull:default': 'bull:Queue', 'bull:*': 'bull:Queue' },
  effects: [
    { effect: 'publish', on: ['bullmq:Queue', 'bull:Queue'], call: ['add', 'addBulk'], bus: 'bullmq', transport: 'broker', destination: [0], isForOne: 'first', repeats: { by: [0, { argument: 2, property: 'jobId' }], when: { argument: 2, property: 'repeat' } }, answeredBy: ['waitUntilFinished', 'finished'], message: 1 },
    { effect: 'publish', on: ['bullmq:Queue'], call: ['upsertJobScheduler'], bus: 'bullmq', transport: 'broker', destination: [0], isForOne: 'first', repeats: { by: [0] }, message: { argument: 2, property: 'data' } },
    { effect: 'publish', on: ['bullmq:FlowProducer'], call: ['add', 'addBulk'], bus: 'bullmq', transport: 'broker', destination: [{ argument: 0, property: 'queueName' }], message: { argument: 0, property: 'data' } },
    { effect: 'publish', on: ['bee-queue:Job'], call: ['save'], bus: 'bee-queue', transport: 'broker', destination: [], isForOne: true, message: { argument: 0, of: 'createJob' } },
    { effect: 'publish', on: ['bee-queue:Queue'], call: ['saveAll'], bus: 'bee-queue', transport: 'broker', destination: [], isForOne: true, message: 0 },
    { effect: 'publish', on: ['node-resque:Queue'], call: ['enqueue'], bus: 'node-resque', transport: 'broker', destination: [0], message: 2 },
    { effect: 'publish', on: ['node-resque:Queue'], call: ['enqueueIn', 'enqueueAt'], bus: 'node-resque', transport: 'broker', destination: [1], message: 3 },
    { effect: 'publish', on: ['actionhero:*'], call: ['task.enqueue'], bus: 'node-resque', transport: 'broker', destination: [0], message: 1 },
    { effect: 'publish', on: ['actionhero:*'], call: ['task.enqueueIn', 'task.enqueueAt'], bus: 'node-resque', transport: 'broker', destination: [1], message: 2 },
    { effect: 'publish', on: ['kue:Job'], call: ['save'], bus: 'kue', transport: 'broker', destination: [], isForOne: true, message: { argument: 1, of: 'create' } },
  ],
  subscribers: [
    { by: 'call', on: ['bullmq:Worker'], call: [''], bus: 'bullmq', destination: [], callback: [1] },
    { by: 'call', on: ['bull:Queue'], call: ['process'], bus: 'bullmq', destination: [], callback: [0, 1, 2] },
    { by: 'call', on: ['bee-queue:Queue'], call: ['process'], bus: 'bee-queue', destination: [], callback: [0, 1], isForOne: true },
    { by: 'call', on: ['kue:Queue'], call: ['process'], bus: 'kue', destination: [0], callback: [1, 2] },
    { by: 'decorator', decorator: '@nestjs/bullmq:Processor', method: 'process', completed: { decorator: '@nestjs/bullmq:OnWorkerEvent', event: 'completed' }, bus: 'bullmq', destination: [0, { argument: 0, property: 'name' }] },
    { by: 'decorator', decorator: '@nestjs/bull:Process', within: '@nestjs/bull:Processor', completed: { decorator: '@nestjs/bull:OnQueueCompleted' }, bus: 'bullmq', destination: [0, { argument: 0, property: 'name' }] },
  ],
  entries: [
    { decorator: '@nestjs/bullmq:Processor', entry: 'subscriber', method: 'process' },
    { decorator: '@nestjs/bull:Process', entry: 'subscriber' },
  ],
  injects: { '@nestjs/bullmq:InjectQueue': 'bullmq:Queue', '@nestjs/bull:InjectQueue': 'bull:Queue' },
  injectors: ['@nestjs/bullmq:InjectQueue', '@nestjs/bull:InjectQueue', '@nestjs/bullmq:InjectFlowProducer'],
} satisfies StackAdapter;

export default bullmq;
