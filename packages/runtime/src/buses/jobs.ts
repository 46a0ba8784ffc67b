import type { CapturedMessage } from '../capture.js';
import { idBytes, storeValue, toJson, valueWithId } from './body.js';
import { ownId } from './event-id.js';
import { dueAfter, fieldsOf, toMessage } from './message.js';
import type { Envelope } from './message.js';
import { snapshot } from './snapshot.js';
import type { Fields } from './snapshot.js';

/** What a queue of Bull or BullMQ adds to each job. */
export interface QueueSettings {
  readonly name: unknown;
  readonly prefix: unknown;
  readonly server?: Envelope['server'];
  readonly defaults: Fields;
  /** Returns the id under which the queue stores a job, if that is not its `jobId`. */
  readonly storedId?: (jobId: unknown, data: unknown) => unknown;
}

export interface Job {
  readonly name: unknown;
  readonly data: unknown;
  readonly opts: unknown;
}

export interface ReadJob {
  readonly message: CapturedMessage;
  /** The job for the deferred call. */
  readonly sent: Job;
  /** Stands in for the client's job. It has the fields that are known before the send, and no methods. */
  readonly result: Fields;
}

/**
 * A repeatable job gets no id: a `jobId` would make a new schedule of each call, and all its runs would have one `eventId`.
 */
export function readJob(queue: QueueSettings, job: Job, id: string): ReadJob {
  const given = snapshot(fieldsOf(job.opts));
  const { delay, ...options } = { ...snapshot(queue.defaults), ...given } as Fields;
  const repeats = Boolean(options['repeat']);
  const jobId = repeats ? given['jobId'] : ownId(given['jobId'] || undefined, id);
  const data = valueWithId(
    job.data,
    repeats || !hasRoom(job.data, options['sizeLimit']) ? null : id,
    repeats ? null : id,
  );
  const storedId = queue.storedId === undefined ? jobId : queue.storedId(jobId, data);
  const dueAt = dueAfter(delay, Number(options['timestamp']) || Date.now());
  const envelope = {
    destination: queue.name,
    prefix: queue.prefix,
    server: queue.server,
    name: job.name,
    options: { ...options, jobId: storedId },
    dueAt,
  };
  const sent = { name: job.name, data, opts: jobId === undefined ? given : { ...given, jobId } };
  return { message: toMessage(id, storeValue(data), envelope), sent, result: { ...snapshot(sent), id: storedId } };
}

function hasRoom(data: unknown, sizeLimit: unknown): boolean {
  return !sizeLimit || Buffer.byteLength(toJson(data) ?? '') + idBytes <= Number(sizeLimit);
}
