import { redisOfQueue, serverOf } from '../redis/client-server.js';
import type { Bus } from '../shared/bus.js';
import { assertMethod, cannotStore, clientOf, fieldsOf, listOf } from '../shared/captured-message.js';
import type { Fields } from '../../message/snapshot.js';
import { readJob } from './capture-jobs.js';
import type { ReadJob } from './capture-jobs.js';

/**
 * Captures `add` and `addBulk` of a Queue of BullMQ.
 * In versions without `skipMetasUpdate`, such as 1, the relay resets `streams.events.maxLen` when it opens a queue.
 */
export const bullmqBus: Bus & { readonly clientFields: readonly string[] } = {
  transport: 'bullmq',
  clientFields: ['name'],
  read(call, newId) {
    assertMethod('bullmqBus', call, ['add', 'addBulk']);
    const client = clientOf('bullmqBus', call);
    assertInRedis(client);
    const queue = {
      name: client['name'],
      prefix: fieldsOf(client['opts'])['prefix'] ?? 'bull',
      server: serverOf(redisOfQueue(client)),
      defaults: fieldsOf(client['jobsOpts']),
      traceMetadata: readTraceMetadata(client),
      ignoresRepeat: client['backend'] !== undefined,
    };
    const read = ({ name, data = {}, opts }: Fields): ReadJob => readJob(queue, { name, data, opts }, newId());
    if (call.method === 'add') {
      const [name, data, opts] = call.args;
      const { message, sent, result } = read({ name, data, opts });
      return { messages: [message], args: [sent.name, sent.data, sent.opts], result: Promise.resolve(result) };
    }
    const jobs = listOf(call.args[0], "the argument of 'addBulk'").map(fieldsOf).map(read);
    return {
      messages: jobs.map(({ message }) => message),
      args: [jobs.map(({ sent }) => sent)],
      result: Promise.resolve(jobs.map(({ result }) => result)),
    };
  },
};

function readTraceMetadata({ opts }: Fields): unknown {
  const { contextManager } = fieldsOf(fieldsOf(opts)['telemetry']) as {
    readonly contextManager?: { active(): unknown; getMetadata(context: unknown): unknown };
  };
  return contextManager?.getMetadata(contextManager.active());
}

/** Since version 6 a queue has a backend. That of Redis is known by its fields, because bundlers rename classes. */
function assertInRedis({ name, backend }: Fields): void {
  const { redisPrefix, connection } = fieldsOf(backend);
  if (backend === undefined || redisPrefix !== undefined || '_client' in fieldsOf(connection)) return;
  throw cannotStore(
    `the queue '${String(name)}' is not in Redis, where the relay adds all jobs. Add this job without 'capture'`,
  );
}
