// Turns a job that a handler adds into a message to store. The Bull and BullMQ buses share this code.

import { idBytes, storeValue, toJson, valueWithId } from '../../message/body.js';
import type { CapturedMessage } from '../shared/bus.js';
import { dueAfter, fieldsOf, toMessage, toText } from '../shared/captured-message.js';
import type { Envelope } from '../shared/captured-message.js';
import { isCopiedId, ownId, sending } from '../../message/event-id.js';
import { snapshot } from '../../message/snapshot.js';
import type { Fields } from '../../message/snapshot.js';

/** What a queue of Bull or BullMQ adds to each job. */
export interface QueueSettings {
  readonly name: unknown;
  readonly prefix: unknown;
  readonly server?: Envelope['server'];
  readonly defaults: Fields;
  /** The request's trace context, as the `telemetry` of a BullMQ queue writes it. */
  readonly traceMetadata?: unknown;
  /** Set if `add` ignores the option `repeat`, as in BullMQ 6. */
  readonly ignoresRepeat?: boolean;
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
  /** The placeholder for the client's job. It has the fields that are known before the send, and no methods. */
  readonly result: Fields;
}

/**
 * A scope of one write puts the event id into the job's options. It adds `eventFor`, so that an inbox can detect options that
 * were copied from another job. The queue assigns the job id, unless the caller gets a placeholder, which needs an id
 * before the send. A repeatable job gets no id: a `jobId` would create a new schedule on each call, and all its runs
 * would share one `eventId`.
 */
export function readJob(queue: QueueSettings, job: Job, id: string): ReadJob {
  const { isQuiet, isAnswered } = sending();
  const given = withoutCopiedId(snapshot(fieldsOf(job.opts)));
  const { delay, ...options } = { ...snapshot(queue.defaults), ...given } as Fields;
  const repeats = Boolean(options['repeat']) && queue.ignoresRepeat !== true;
  const keepsJobId = repeats || (isAnswered && !isCopiedId(given['jobId']));
  const jobId = keepsJobId ? given['jobId'] : ownId(given['jobId'] || undefined, id);
  const ids = isQuiet && !repeats ? { eventId: id, eventFor: `${toText(queue.name)}/${toText(job.name)}` } : {};
  const data = valueWithId(
    job.data,
    repeats || isQuiet || !hasRoom(job.data, options['sizeLimit']) ? null : id,
    repeats ? null : id,
  );
  const storedId = queue.storedId === undefined ? jobId : queue.storedId(repeats ? jobId : jobId || id, data);
  const dueAt = dueAfter(delay, Number(options['timestamp']) || Date.now());
  const envelope = {
    destination: queue.name,
    prefix: queue.prefix,
    server: queue.server,
    name: job.name,
    options: Object.assign(options, dueAt === undefined ? { delay } : {}, traceOption(queue, options), ids, {
      jobId: storedId ?? (isAnswered ? options['jobId'] : undefined),
    }) as Fields,
    dueAt,
  };
  const sent = { name: job.name, data, opts: Object.assign({}, given, ids, jobId === undefined ? {} : { jobId }) };
  return {
    message: toMessage(id, storeValue(data), envelope),
    sent,
    result: Object.assign(snapshot(sent), { id: storedId }),
  };
}

/** The relay's queue has no `telemetry` that would add this. */
function traceOption({ traceMetadata: metadata }: QueueSettings, options: Fields): Fields {
  const given = fieldsOf(options['telemetry']);
  return !metadata || given['omitContext'] ? {} : { telemetry: { metadata, ...given } };
}

function withoutCopiedId(options: Fields): Fields {
  const { eventId, eventFor, ...rest } = options;
  return eventFor !== undefined && isCopiedId(eventId) ? rest : options;
}

function hasRoom(data: unknown, sizeLimit: unknown): boolean {
  return !sizeLimit || Buffer.byteLength(toJson(data) ?? '') + idBytes <= Number(sizeLimit);
}
