// Adds a stored job to a Bull or BullMQ queue, for the relay and for recovery. A late job may get another id, so that
// the queue does not mistake it for a duplicate.

import type { CapturedOutboxMessage } from '../../message/outbox-message.js';
import { idForWindow, logDrop, wasSentByService } from '../shared/deduplication-ids.js';
import { jobOptionsOf, optionsOf, valueOf } from '../shared/stored-message.js';
import type { Fields } from '../shared/stored-message.js';

/** What a job of Bull and one of BullMQ have in common. */
interface StoredJob {
  readonly timestamp: number;
  readonly data: unknown;
  readonly opts: { readonly delay?: number | undefined };
}

/** A queue of Bull or BullMQ. */
interface JobQueue {
  add(name: string, data: unknown, options: object): Promise<unknown>;
  getJob(id: string): Promise<StoredJob | null | undefined>;
  getDeduplicationJobId?(id: string): Promise<string | null>;
  getDebounceJobId?(id: string): Promise<string | null>;
}

/** A row up to this age counts as on time, so its job keeps the caller's ids. */
const lateAfterMs = 1_000;

/** For each queue, the last addition under each of the caller's ids. The next one has to see its job. */
const additions = new WeakMap<JobQueue, Map<string, Promise<void>>>();

/** For each queue, resolves when its client has been given every job so far. */
const turns = new WeakMap<JobQueue, Promise<unknown>>();

/** Adds a row's job. The queue must not drop it as a duplicate if it would have accepted it at the time of the original publish. */
export async function addCapturedJob(queue: JobQueue, name: string, message: CapturedOutboxMessage): Promise<void> {
  const options = jobOptionsOf(message.delivery);
  const key = options['repeat'] ? undefined : (ownJobId(message) ?? deduplicationOf(options)?.id);
  // The queue may have dropped the service's job, or the service may have cancelled it. No inbox would know of either.
  const isSent = wasSentByService(message);
  if (isSent && (deduplicationOf(options) !== undefined || message.delivery.dueAt !== undefined)) return;
  if (isSent || key === undefined) return addInTurn(queue, name, message, Promise.resolve({}));
  const last = additions.get(queue) ?? new Map<string, Promise<void>>();
  additions.set(queue, last);
  const findIds = async (): Promise<Fields> => ({
    ...(await lateJobId(queue, message)),
    ...(await lateDeduplication(queue, message)),
  });
  const adding = addInTurn(queue, name, message, (last.get(key) ?? Promise.resolve()).then(findIds, findIds));
  last.set(key, adding);
  try {
    await adding;
  } finally {
    if (last.get(key) === adding) last.delete(key);
  }
}

/** Keeps the order of the calls although some jobs first look up their ids. It does not wait for the answer to an earlier job. */
async function addInTurn(
  queue: JobQueue,
  name: string,
  message: CapturedOutboxMessage,
  ids: Promise<Fields>,
): Promise<void> {
  const before = turns.get(queue);
  const given = Promise.all([ids, before]).then(([found]) => ({
    answer: queue.add(name, valueOf(message), { ...unsetDefaults(queue), ...jobOptionsOf(message.delivery), ...found }),
  }));
  turns.set(
    queue,
    given.then(
      (): undefined => undefined,
      () => before,
    ),
  );
  await (
    await given
  ).answer;
}

/** A row has the defaults that applied to its job. The queue must not add one that the call had turned off. */
function unsetDefaults(queue: JobQueue): Fields {
  const defaults: unknown = Reflect.get(queue, 'jobsOpts') ?? Reflect.get(queue, 'defaultJobOptions');
  const names = Object.keys(Object(defaults) as object);
  return Object.fromEntries(names.map((name): [string, undefined] => [name, undefined]));
}

function ownJobId({ id, delivery }: CapturedOutboxMessage): string | undefined {
  const { jobId } = optionsOf(delivery);
  const text = typeof jobId === 'string' || typeof jobId === 'number' ? String(jobId) : '';
  return text === '' || text.startsWith(id) ? undefined : text;
}

/** `debounce` is the older name of the option. */
function deduplicationOf(options: Fields): { option: string; id: string; settings: Fields } | undefined {
  const option = options['deduplication'] ? 'deduplication' : 'debounce';
  const settings = Object(options[option]) as Fields;
  return typeof settings['id'] === 'string' ? { option, id: settings['id'], settings } : undefined;
}

/** A job id is free again when its job is removed. The id of a job that is kept holds permanently. */
async function lateJobId(queue: JobQueue, message: CapturedOutboxMessage): Promise<Fields> {
  const jobId = ownJobId(message);
  if (jobId === undefined) return {};
  const { removeOnComplete } = optionsOf(message.delivery);
  const { count = removeOnComplete } = Object(removeOnComplete) as Fields;
  const isRemoved = count === true || count === 0;
  return mustPass(await queue.getJob(jobId), message, isRemoved)
    ? { jobId: `${withoutColons(jobId)}-${message.id}` }
    : {};
}

/** BullMQ allows a colon only in certain places of an id. */
function withoutColons(id: string): string {
  return id.split(':').join('-');
}

/** Without a `ttl`, the id holds until its job has ended. With `replace` or `keepLastIfActive`, the last to arrive is kept. */
async function lateDeduplication(queue: JobQueue, message: CapturedOutboxMessage): Promise<Fields> {
  const found = deduplicationOf(optionsOf(message.delivery));
  if (found === undefined || found.settings['keepLastIfActive']) return {};
  const { option, settings } = found;
  const ttl = Number(settings['ttl'] ?? 0);
  const id = idForWindow(found.id, message, ttl);
  const holder = await (queue.getDeduplicationJobId?.(id) ?? queue.getDebounceJobId?.(id));
  const job = holder && !settings['replace'] ? await queue.getJob(holder) : null;
  return { [option]: { ...settings, id: mustPass(job, message, ttl <= 0) ? `${id}-${message.id}` : id } };
}

/**
 * Whether a job needs a new id because an existing job, `holder`, has the same one. It does if the holder was added
 * after this job's original publish, and might have finished by then without the delay. Otherwise the queue drops the
 * job, which is logged.
 */
function mustPass(holder: StoredJob | null | undefined, message: CapturedOutboxMessage, endsWithJob: boolean): boolean {
  if (!holder || JSON.stringify([holder.opts, holder.data]).includes(message.id)) return false;
  const { occurredAt = Date.now() } = message;
  const isDelayed = Boolean(holder.opts.delay) && holder.timestamp + Number(holder.opts.delay) > occurredAt;
  if (endsWithJob && !isDelayed && holder.timestamp > occurredAt && Date.now() - occurredAt > lateAfterMs) return true;
  logDrop(message);
  return false;
}
