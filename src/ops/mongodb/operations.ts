import type { TablesConfig } from '../../core/config.js';
import { ToolError } from '../../core/errors.js';
import { chooseInstant, instantIn, markOf, sortBacklog, type Backlog } from '../cut-over.js';
import type { FailedMessage, RetrySelection } from '../failed.js';
import { closedByService, cutOverMark, droppedMark, handedOverMark, sendNotePrefix, sendNotes } from '../figures.js';
import { nameSample, readMessageName } from '../message-name.js';
import type { InboxOperations, Operations, OutboxOperations } from '../operations.js';
import { idsAtOnce, settleTime, type Sighting, type StoredEvent } from '../parity.js';
import { countLimit } from '../purge.js';
import { toIso } from '../table.js';
import type { TableRole } from '../../sql/tables.js';
import type { Collection, MongodbConnection } from '../../check/schema/mongodb/connection.js';
import { readInboxFigures, readOutboxFigures, unconfirmedNote } from './figures.js';
import { count, inBatches, ofTypes, read } from './queries.js';
import { readTrend } from './trend.js';

/** The documents, as the runtime's `store/mongodb/rows.ts` stores them. */
interface OutboxDocument {
  readonly _id: string;
  readonly aggregate_type: string;
  readonly aggregate_id: string;
  readonly message_type: string;
  readonly payload: string;
  readonly delivery?: string;
  readonly occurred_at: Date;
  readonly available_at: Date;
  readonly status: string;
  readonly attempts: number;
  readonly last_error: string | null;
  readonly sent_at: Date | null;
}

interface InboxDocument {
  readonly event_id: string;
  readonly consumer: string;
  readonly processed_at: Date;
  readonly duplicates: number;
  readonly last_duplicate_at: Date | null;
}

/** Returns the server's time, in milliseconds since 1970. */
type Clock = () => Promise<number>;

const day = 24 * 60 * 60 * 1000;
const isMarked = new RegExp(`^${cutOverMark}`);
const isUnconfirmed = { $regexMatch: { input: '$last_error', regex: unconfirmedNote } };
const isEmptied = { payload: '{}', delivery: { $not: /"destination"/ } };
/** `delivery` is JSON text, and the note is its last field. */
const deliveryParts = { $split: [{ $ifNull: ['$delivery', ''] }, ',"commitNote":'] };
const onlyCommitNote = {
  $cond: [
    { $gt: [{ $size: deliveryParts }, 1] },
    { $concat: ['{"commitNote":', { $arrayElemAt: [deliveryParts, -1] }] },
    '$$REMOVE',
  ],
};
const withoutBody = { $project: { payload: 0, delivery: 0 } };

export function mongodbOperations(connection: MongodbConnection, tables: TablesConfig): Operations {
  const now: Clock = async () => (await connection.hello()).localTime.getTime();
  const open = async (role: TableRole): Promise<Collection> => {
    const collection = await connection.find(tables[role]);
    if (collection !== null) return collection;
    throw new ToolError(`The database '${connection.address}' has no collection '${tables[role]}'.`, {
      code: 'table-missing',
      hint: `Run what 'outboxify migration ${role}' has written, or name the service's database in the URL.`,
    });
  };
  return {
    address: connection.address,
    async readFigures(types) {
      const [outbox, inbox] = [await connection.find(tables.outbox), await connection.find(tables.inbox)];
      return {
        outbox: outbox && (await readOutboxFigures(outbox, await now(), types)),
        inbox: inbox && (await readInboxFigures(inbox)),
      };
    },
    has: async (role) => (await connection.find(tables[role])) !== null,
    async outbox(types) {
      const outbox = await open('outbox');
      const isOld = (before: Date): object => ({
        status: 'sent',
        occurred_at: { $lt: before },
        sent_at: { $lt: before },
      });
      return {
        ...retention(outbox, now, isOld),
        ...failures(outbox),
        ...messages(outbox, now),
        ...cutOver(outbox, now, ofTypes(types)),
        readTrend: async () => readTrend(outbox, await now()),
      };
    },
    async inbox() {
      const inbox = await open('inbox');
      // A document whose copies still come is kept.
      const isOld = (before: Date): object => ({
        processed_at: { $lt: before },
        last_duplicate_at: { $not: { $gte: before } },
      });
      return { ...retention(inbox, now, isOld), ...receipts(inbox) };
    },
  };
}

function retention(
  collection: Collection,
  now: Clock,
  isOld: (before: Date) => object,
): Pick<OutboxOperations, 'countOld' | 'purge'> {
  const filterOf = async (days: number): Promise<object> => isOld(new Date((await now()) - days * day));
  return {
    async countOld(days) {
      const rows = await count(collection, [{ $match: await filterOf(days) }, { $limit: countLimit + 1 }]);
      return { rows: Math.min(rows, countLimit), isCapped: rows > countLimit, partitions: [] };
    },
    async purge(days, options) {
      const remove = async (batch: object): Promise<number> => (await collection.deleteMany(batch)).deletedCount;
      return {
        rows: await inBatches(collection, await filterOf(days), remove, options),
        isCapped: false,
        partitions: [],
      };
    },
  };
}

function setting(collection: Collection, fields: object): (batch: object) => Promise<number> {
  return async (batch) => (await collection.updateMany(batch, [{ $set: fields }, { $unset: 'lease' }])).modifiedCount;
}

function toFailed(document: OutboxDocument): FailedMessage {
  return {
    id: document._id,
    type: document.message_type,
    ...readMessageName(document.delivery),
    aggregateType: document.aggregate_type,
    aggregateId: document.aggregate_id,
    occurredAt: document.occurred_at.toISOString(),
    attempts: document.attempts,
    lastError: document.last_error,
  };
}

function failures(outbox: Collection): Pick<OutboxOperations, 'listFailed' | 'countRetryable' | 'retryFailed'> {
  const waitsForRelay = { status: 'pending', last_error: { $not: new RegExp(`^${sendNotePrefix}`) } };
  const failed = ({ ids, type, toRecovery = false }: RetrySelection): object => ({
    ...(toRecovery ? { $or: [{ status: 'failed' }, waitsForRelay] } : { status: 'failed' }),
    ...(ids === null ? {} : { _id: { $in: ids.map((id) => id.toLowerCase()) } }),
    ...ofTypes(type === null ? undefined : [type]),
  });
  const retryable = (selection: RetrySelection): object => ({ ...failed(selection), $nor: [isEmptied] });
  return {
    async listFailed({ type, limit }) {
      const found = await read<OutboxDocument>(outbox, [
        { $match: failed({ ids: null, type }) },
        { $sort: { occurred_at: 1 } },
        { $limit: limit + 1 },
        { $project: { payload: 0 } },
      ]);
      return { messages: found.slice(0, limit).map(toFailed), hasMore: found.length > limit };
    },
    async countRetryable(selection) {
      const pipeline = [{ $match: retryable(selection) }, withoutBody];
      const emptied = await count(outbox, [{ $match: { ...failed(selection), ...isEmptied } }]);
      if (selection.ids === null) return { count: await count(outbox, pipeline), emptied, unknownIds: [] };
      const found = (await read<OutboxDocument>(outbox, pipeline)).map(({ _id }) => _id);
      return {
        count: found.length,
        emptied,
        unknownIds: selection.ids.filter((id) => !found.includes(id.toLowerCase())),
      };
    },
    retryFailed: (selection, options) =>
      inBatches(
        outbox,
        retryable(selection),
        setting(outbox, {
          status: 'pending',
          attempts: 0,
          last_error:
            selection.toRecovery === true
              ? sendNotes.retried
              : { $cond: [isUnconfirmed, sendNotes.retried, sendNotes.retriedForRelay] },
          available_at: '$$NOW',
        }),
        options,
      ),
  };
}

function messages(
  outbox: Collection,
  now: Clock,
): Pick<OutboxOperations, 'listPendingNames' | 'readMessage' | 'readEvents'> {
  return {
    async listPendingNames() {
      const oldest = [{ $match: { status: 'pending' } }, { $sort: { occurred_at: 1 } }, { $limit: nameSample }];
      const found = await read<OutboxDocument>(outbox, [...oldest, { $project: { message_type: 1, delivery: 1 } }]);
      return found.map((each) => ({ type: each.message_type, ...readMessageName(each.delivery) }));
    },
    async readMessage(id) {
      const [found] = await read<OutboxDocument>(outbox, [{ $match: { _id: id.toLowerCase() } }]);
      if (found === undefined) return null;
      const { status, payload, available_at: availableAt, sent_at: sentAt } = found;
      return {
        ...toFailed(found),
        status,
        availableAt: availableAt.toISOString(),
        sentAt: sentAt?.toISOString() ?? null,
        payload,
      };
    },
    async readEvents({ days, type, limit }) {
      const time = await now();
      const until = new Date(time - settleTime);
      const wanted = {
        occurred_at: { $gte: new Date(time - days * day), $lt: until },
        sent_at: { $not: { $gte: until } },
        last_error: { $not: isMarked, $ne: droppedMark },
        ...ofTypes(type === null ? undefined : [type]),
      };
      const events: StoredEvent[] = [];
      let isCapped = false;
      for (const status of ['sent', 'pending', 'failed']) {
        const found = await read<OutboxDocument>(outbox, [
          { $match: { status, ...wanted, $nor: [{ status: 'sent', last_error: { $in: closedByService } }] } },
          { $sort: { occurred_at: -1 } },
          { $limit: limit },
          withoutBody,
        ]);
        isCapped ||= found.length === limit;
        for (const each of found)
          events.push({ id: each._id, type: each.message_type, status, occurredAt: each.occurred_at.getTime() });
      }
      return { until: toIso(until.getTime()), events, isCapped };
    },
  };
}

const noteOfKind: Readonly<Record<keyof Backlog, unknown>> = {
  sent: { $in: [sendNotes.sent, sendNotes.toRepeat] },
  missed: unconfirmedNote,
  unnoted: { $nin: [sendNotes.sent, sendNotes.toRepeat, unconfirmedNote] },
};

function cutOver(
  outbox: Collection,
  now: Clock,
  own: object,
): Pick<OutboxOperations, 'markedInstant' | 'readBacklog' | 'planCutOver' | 'cutOver'> {
  const before = (instant: string, status: string): object => ({
    status,
    occurred_at: { $lt: new Date(instant) },
    ...own,
  });
  const rowsOf = (instant: string, kinds: readonly (keyof Backlog)[]): object => ({
    ...before(instant, 'pending'),
    $or: kinds.map((kind) => ({ last_error: noteOfKind[kind] })),
  });
  const readBacklog = async (instant: string): Promise<Backlog> => {
    const countOf = (kind: keyof Backlog): Promise<number> => count(outbox, [{ $match: rowsOf(instant, [kind]) }]);
    return { sent: await countOf('sent'), missed: await countOf('missed'), unnoted: await countOf('unnoted') };
  };
  const oldest = async (filter: object): Promise<OutboxDocument | undefined> =>
    (await read<OutboxDocument>(outbox, [{ $match: filter }, { $sort: { occurred_at: 1 } }, { $limit: 1 }]))[0];
  return {
    async markedInstant() {
      const [found] = await read<{ readonly mark: string }>(outbox, [
        { $match: { status: 'sent', last_error: isMarked, ...own } },
        { $group: { _id: null, mark: { $max: '$last_error' } } },
      ]);
      return instantIn(found?.mark ?? null);
    },
    readBacklog: async () => readBacklog(toIso((await now()) + 1)),
    planCutOver: (request) =>
      chooseInstant(
        {
          now,
          readBacklog,
          async oldestWaiting(types) {
            const found = types.length === 0 ? undefined : await oldest({ status: 'pending', ...ofTypes(types) });
            return found === undefined ? null : { type: found.message_type, at: found.occurred_at.getTime() };
          },
          async findPublished(instant) {
            const found = await oldest({ ...before(instant, 'sent'), last_error: null });
            return found && { sentAt: found.sent_at?.getTime() ?? null };
          },
        },
        request,
      ),
    async cutOver({ instant, unnoted, clears = false, keepsNotes = false }, options) {
      const clearing = clears ? { payload: '{}', delivery: onlyCommitNote } : {};
      const { close, deliver } = sortBacklog(unnoted);
      const mark = setting(outbox, { status: 'sent', sent_at: '$$NOW', last_error: markOf(instant), ...clearing });
      const note = keepsNotes ? { $cond: [isUnconfirmed, '$last_error', handedOverMark] } : handedOverMark;
      const handOver = setting(outbox, { occurred_at: new Date(instant), last_error: note });
      const marked = await inBatches(outbox, rowsOf(instant, close), mark, options);
      const handedOver = await inBatches(outbox, rowsOf(instant, deliver), handOver, options);
      return { marked, handedOver, rest: await readBacklog(instant) };
    },
  };
}

function receipts(inbox: Collection): Pick<InboxOperations, 'readReceipts' | 'readSightings'> {
  const find = (ids: readonly string[]): Promise<InboxDocument[]> =>
    read(inbox, [{ $match: { event_id: { $in: ids.map((id) => id.toLowerCase()) } } }, { $sort: { consumer: 1 } }]);
  return {
    readReceipts: async (id) =>
      (await find([id])).map((each) => ({
        consumer: each.consumer,
        processedAt: each.processed_at.toISOString(),
        duplicates: each.duplicates,
        lastDuplicateAt: each.last_duplicate_at?.toISOString() ?? null,
      })),
    async readSightings(events) {
      const sightings: Sighting[] = [];
      for (let start = 0; start < events.length; start += idsAtOnce)
        for (const each of await find(events.slice(start, start + idsAtOnce).map(({ id }) => id)))
          sightings.push({
            id: each.event_id,
            consumer: each.consumer,
            duplicates: each.duplicates,
            seenAt: (each.last_duplicate_at ?? each.processed_at).getTime(),
          });
      return sightings;
    },
  };
}
