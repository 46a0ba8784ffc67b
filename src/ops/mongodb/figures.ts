import {
  capped,
  countLimit,
  cutOverMark,
  handedOverMark,
  inboxLimit,
  recoveredMark,
  searchLimit,
  sendNotes,
  type InboxFigures,
  type OutboxFigures,
} from '../figures.js';
import type { Collection } from '../../check/schema/mongodb/connection.js';
import { noteSample, rowStatuses, toCommitFigures, type NoteGroup } from '../commit-notes.js';
import { count, ofTypes, read } from './queries.js';

export const unconfirmedNote = new RegExp(`^${sendNotes.notConfirmed}`);

interface Waiting {
  readonly _id: string;
  readonly count: number;
  readonly oldest: Date;
}

export async function readOutboxFigures(
  outbox: Collection,
  now: number,
  types: readonly string[] | undefined,
): Promise<OutboxFigures> {
  const part = (status: string, order = 1): readonly object[] => [
    { $match: { status } },
    { $sort: { occurred_at: order } },
    ...(status === 'sent' ? [{ $limit: searchLimit }] : []),
    { $match: ofTypes(types) },
    { $limit: countLimit },
  ];
  const byType = { $group: { _id: '$message_type', count: { $sum: 1 }, oldest: { $min: '$occurred_at' } } };
  const pending = await read<Waiting>(outbox, [...part('pending'), byType, { $sort: { oldest: 1 } }]);
  const failed = await read<Waiting>(outbox, [...part('failed'), byType]);
  const [last] = await read<{ readonly at: Date | null }>(outbox, [
    ...part('sent', -1),
    { $match: { last_error: null } },
    { $group: { _id: null, at: { $max: '$sent_at' } } },
  ]);
  const relayed = await read<Waiting>(outbox, [
    { $match: { status: 'sent' } },
    { $sort: { occurred_at: -1 } },
    { $limit: searchLimit },
    { $match: { last_error: null, ...ofTypes(types) } },
    byType,
  ]);
  const age = (waiting: Waiting | undefined): number | null =>
    waiting === undefined ? null : Math.max(0, now - waiting.oldest.getTime()) / 1000;
  const total = (all: readonly Waiting[]): number => all.reduce((sum, each) => sum + each.count, 0);
  const waiting = [...new Set([...pending, ...failed].map(({ _id }) => _id))].sort().map((type) => {
    const own = pending.filter(({ _id }) => _id === type);
    return {
      type,
      pending: total(own),
      failed: total(failed.filter(({ _id }) => _id === type)),
      oldestPendingSeconds: age(own[0]),
    };
  });
  const newest = [{ $match: { status: 'pending' } }, { $sort: { occurred_at: -1 } }, { $limit: searchLimit }];
  const isMissed = { last_error: { $in: [unconfirmedNote, handedOverMark] }, ...ofTypes(types) };
  const sent = capped(await count(outbox, part('sent')));
  return {
    pending: capped(total(pending)),
    sent,
    failed: capped(total(failed)),
    cutOver: capped(await count(outbox, [...part('sent'), { $match: { last_error: { $regex: `^${cutOverMark}` } } }])),
    recovered: {
      count: await count(outbox, [...part('sent', -1), { $match: { last_error: recoveredMark } }]),
      isCapped: sent.isCapped,
    },
    missed: {
      count: await count(outbox, [...newest, { $match: isMissed }]),
      isCapped: (await count(outbox, newest)) >= searchLimit,
    },
    oldestPendingSeconds: age(pending[0]),
    relayedTypes: relayed.map(({ _id }) => _id).sort(),
    lastSentAt: last?.at?.toISOString() ?? null,
    types: waiting.toSorted((a, b) => b.pending + b.failed - a.pending - a.failed),
    ...toCommitFigures(await readNoteGroups(outbox, types)),
  };
}

/** `delivery` is JSON text here, and the note is its last field. */
async function readNoteGroups(outbox: Collection, types: readonly string[] | undefined): Promise<readonly NoteGroup[]> {
  const key = '"commitNote":';
  const rest = { $arrayElemAt: [{ $split: ['$delivery', key] }, -1] };
  const groups: NoteGroup[] = [];
  for (const status of rowStatuses) {
    const found = await read<{ readonly _id: Record<'type' | 'rest', string>; readonly count: number }>(outbox, [
      { $match: { status } },
      { $sort: { occurred_at: -1 } },
      { $limit: noteSample },
      { $match: { delivery: { $regex: key }, ...ofTypes(types) } },
      { $group: { _id: { type: '$message_type', rest }, count: { $sum: 1 } } },
    ]);
    groups.push(...found.map((each) => ({ type: each._id.type, note: each._id.rest.slice(0, -1), count: each.count })));
  }
  return groups;
}

export async function readInboxFigures(inbox: Collection): Promise<InboxFigures> {
  const groups = await read<{
    readonly _id: string;
    readonly messages: number;
    readonly duplicates: number;
    readonly since: Date;
  }>(inbox, [
    { $limit: inboxLimit },
    // A claim is no record yet.
    { $match: { duplicates: { $gte: 0 } } },
    {
      $group: {
        _id: '$consumer',
        messages: { $sum: 1 },
        duplicates: { $sum: '$duplicates' },
        since: { $min: '$processed_at' },
      },
    },
    { $sort: { _id: 1 } },
  ]);
  return {
    consumers: groups.map(({ _id, messages, duplicates, since }) => ({
      consumer: _id,
      messages,
      duplicates,
      since: since.toISOString(),
    })),
    isCapped: groups.reduce((sum, { messages }) => sum + messages, 0) >= inboxLimit,
  };
}
