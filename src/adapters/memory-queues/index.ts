import type { ExternalName, StackAdapter } from '../adapter.js';

const QUEUE: ExternalName = 'async:QueueObject';

/** Functions of async that make a queue, https://caolan.github.io/async/v3/docs.html#queue; those of neo-async are the same. */
const MAKERS = ['queue', 'priorityQueue', 'cargo', 'cargoQueue'];

const MODULES = ['async', 'neo-async'] as const;

/**
 * Queues in the memory of a process: each has one worker, which is called with what is put into it. What that publishes is lost with the process.
 * @see https://caolan.github.io/async/v3/docs.html#queue
 */
const memoryQueues = {
  name: 'memory-queues',
  enablers: ['async', 'neo-async', 'fastq', 'better-queue'],
  aliases: {
    'async:AsyncQueue': QUEUE,
    'fastq:queue': QUEUE,
    'fastq:queueAsPromised': QUEUE,
    'better-queue:default': 'better-queue:Queue',
    'better-queue:*': 'better-queue:Queue',
  },
  functions: Object.fromEntries(
    [
      ...MODULES.flatMap((module) => MAKERS.map((name) => `${module}:${name}`)),
      'fastq:default',
      'fastq:*',
      'fastq:promise',
    ].map((name) => [name, QUEUE]),
  ),
  effects: [
    {
      effect: 'signal',
      on: [QUEUE, 'better-queue:Queue'],
      call: ['push', 'unshift', 'pushAsync', 'unshiftAsync'],
      bus: 'memory-queue',
      transport: 'in-process',
      destination: [],
      message: 0,
    },
  ],
  subscribers: [
    {
      by: 'call',
      on: MODULES.map((module): ExternalName => `${module}:*`),
      call: MAKERS,
      bus: 'memory-queue',
      destination: [],
      callback: [0],
    },
    // `fastq(context, worker, 1)`
    {
      by: 'call',
      on: ['fastq:*'],
      call: ['default', '*', 'promise'],
      bus: 'memory-queue',
      destination: [],
      callback: [0, 1],
    },
    { by: 'call', on: ['better-queue:Queue'], call: [''], bus: 'memory-queue', destination: [], callback: [0] },
  ],
} satisfies StackAdapter;

export default memoryQueues;
