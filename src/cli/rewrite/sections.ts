import { textsOf, type NoteKind } from '../../core/note.js';
import { bearsCopies, busLabel, findEventName, type Finding, type Subscriber } from '../../core/finding.js';
import { invocation, shellWord } from '../../core/invocation.js';
import { CRASH_LEAVES } from '../../core/protection.js';
import { describeSenders, listMessages } from '../../core/record-words.js';
import { protectsNothingMore, type RewriteRecord } from '../../core/rewrite-record.js';
import type { ServiceFacts, TableFacts } from '../../plan/facts.js';
import { INBOX_CLAIM, isAnsweredIdempotent } from '../../rewrite/engine/inbox-kind.js';
import { bearsCopiesOf } from '../../plan/route-subscribers.js';
import { isPhp } from '../../rewrite/engine/languages.js';
import type { Prepared } from '../../rewrite/execute.js';
import { quoteMarkup, type Quote, type Section } from '../git/description.js';
import type { RewriteStage } from '../../rewrite/engine/codemod.js';
import { describeAnswers } from './answer-words.js';
import { describeMessages, describePatch } from './record-lines.js';

// What a reviewer needs to know about a rewrite, for its commit and its pull request.

export interface HandlerChange {
  readonly name: string;
  readonly findings: readonly Finding[];
  readonly to: RewriteStage;
  readonly service: string;
  readonly table: TableFacts | undefined;
  readonly subscribers: readonly Subscriber[];
  readonly force: string | undefined;
  /** Whether the service already has a relay or a connector. */
  readonly hasRelay: boolean;
  /** Whether its relay sends a second copy only of the events that it is asked to. */
  readonly repeatsOnRequest?: boolean;
  readonly hasConnector?: boolean;
  readonly recovery?: ServiceFacts['recovery'] | undefined;
}

/** Names a message by its bus where only the runtime knows its name. */
export function eventLabel({ publish }: Finding): string {
  return publish.job ?? findEventName(publish) ?? `its ${busLabel(publish)} message`;
}

const NEEDS_QUEUE =
  "If no queue is bound for the event, RabbitMQ dropped it silently, whereas the relay retries it and then marks its row as failed. To go on dropping it, set 'options: { mandatory: false }' in its route.";

const CHANGES: readonly NoteKind[] = ['general', 'protection', 'change', 'body-id', 'unrecovered', 'task'];

/** What differs between the stages. */
interface StageTexts {
  readonly why: readonly string[];
  readonly changes: readonly string[];
  readonly first: readonly string[];
  readonly back: string | null;
}

export function handlerSections(change: HandlerChange, prepared: Prepared, quote: Quote): readonly Section[] {
  const { record } = prepared;
  if (record === undefined) return [];
  const texts = (change.to === 'dual-publish' ? describeDualPublish : describeOutboxOnly)(change, record, quote);
  return [
    { title: 'Why', lines: texts.why },
    { title: 'What changes', lines: [...texts.changes, ...followUps(prepared, quote, 'outage', 'change', 'body-id')] },
    { title: 'Limits', lines: followUps(prepared, quote, 'limit', 'guess', 'unrecovered') },
    {
      title: 'In the patch',
      lines: [...followUps(prepared, quote, 'general'), ...describePatch(record, quote)],
      isForReview: true,
    },
    { title: 'To do', lines: followUps(prepared, quote, 'task'), isForReview: true },
    defaults(prepared, quote),
    ...decisions(prepared, quote, change.force),
    { title: 'Deploy first', lines: [...texts.first, ...followUps(prepared, quote, 'deploy')] },
    rollBack(`rewrite ${shellWord(change.name)}`, texts.back),
  ];
}

function describeDualPublish(change: HandlerChange, record: RewriteRecord, quote: Quote): StageTexts {
  const why = protectsNothingMore(record) ? [] : [...new Set(change.findings.map(describeRisk))];
  const stored = describeMessages(record, quote);
  if (record.messages.every(({ sender }) => sender === 'same-database'))
    return { why, changes: stored, first: [], back: null };
  const repeatsAll = change.hasRelay && change.repeatsOnRequest !== true;
  const table = tableLine('outbox', change, quote, /^(?:default-scope|outbox-event)$/.test(record.form) ? null : FAILS);
  return {
    why,
    changes: [...stored, ...describeDelivery(change, record, quote)],
    first: [table, ...(repeatsAll ? [requireInboxes(change, quote)] : [])],
    back: null,
  };
}

function describeRisk({ kind, mayBeUncommitted }: Finding): string {
  if (mayBeUncommitted === true) return 'A write or its event can happen without the other.';
  return kind === 'phantom-event'
    ? 'The event can leave although its write fails.'
    : 'The write can commit without its event.';
}

function describeDelivery(change: HandlerChange, record: RewriteRecord, quote: Quote): readonly string[] {
  if (change.hasConnector === true)
    return [
      "It still publishes directly, and Debezium's connector sends every stored row, so subscribers get each event twice.",
    ];
  if (change.hasRelay && change.repeatsOnRequest !== true)
    return ['It still publishes directly, so subscribers get each event twice once the relay has its route.'];
  const page = isPhp(change.findings[0]?.handler.file ?? '') ? 'symfony-delivery' : 'recovery';
  return describeSenders(record, quote).map((line) => `${line} See outboxify's docs/${page}.md.`);
}

function describeOutboxOnly(change: HandlerChange, record: RewriteRecord, quote: Quote): StageTexts {
  const { findings, service, recovery } = change;
  const repeatsAll = change.repeatsOnRequest !== true;
  return {
    why: ['The handler both sends and stores its events. One path is enough.'],
    changes: [
      `It no longer publishes ${listMessages(record.messages, quote)} itself. The relay delivers from the outbox, after the commit and at least once.`,
      ...(record.form === 'default-scope'
        ? [`Its protection stays ${record.protection}: ${CRASH_LEAVES[record.protection]}.`]
        : []),
      ...(findings.some(({ publish }) => /amqp|golevelup/.test(publish.bus)) ? [NEEDS_QUEUE] : []),
    ],
    first: [
      `The relay of ${quote(service)}${recovery?.needsCutOver === false ? '' : ', after its cut-over'}. Without it, nothing is delivered.`,
      ...(repeatsAll ? [requireInboxes(change, quote)] : adviseInboxes(change, quote)),
    ],
    back: repeatsAll ? `The handler then publishes directly again, ${describeDuplicates(change, quote)}` : null,
  };
}

function requireInboxes({ subscribers }: HandlerChange, quote: Quote): string {
  const names = subscribers.length === 0 ? '' : `: ${subscribers.map(({ name }) => quote(name)).join(', ')}`;
  return `The inbox of every subscriber${names}. Check other repositories too.`;
}

function adviseInboxes({ subscribers, findings }: HandlerChange, quote: Quote): readonly string[] {
  const messages = findings.map(({ publish }) => publish);
  const open = subscribers.filter((each) => !bearsCopiesOf(each, messages)).map(({ name }) => quote(name));
  return open.length === 0
    ? []
    : [`An inbox is advised for ${open.join(', ')}: after a crash, the relay can send an event again.`];
}

function describeDuplicates({ subscribers, force }: HandlerChange, quote: Quote): string {
  const open = subscribers.filter((subscriber) => !bearsCopies(subscriber)).map(({ name }) => quote(name));
  if (open.length > 0) return `so each event arrives twice. Without an inbox, these process both: ${open.join(', ')}.`;
  return force === undefined
    ? 'and the inboxes drop the duplicates.'
    : 'so each event arrives twice. The gate was overridden: check that every subscriber has an inbox.';
}

export function integrationSections(
  command: string,
  name: string,
  prepared: Prepared,
  quote: Quote,
): readonly Section[] {
  const first = followUps(prepared, quote, 'deploy');
  return [
    { title: 'What changes', lines: followUps(prepared, quote, 'outage', ...CHANGES) },
    defaults(prepared, quote),
    ...decisions(prepared, quote, undefined),
    { title: 'Deploy first', lines: first.length > 0 ? first : ['Nothing.'] },
    rollBack(`${command} ${shellWord(name)}`, 'Keep the event and its mapping while a row or a queue may hold one.'),
  ];
}

export interface SubscriberChange {
  readonly subscriber: Subscriber;
  /** Every message that its function handles. */
  readonly destinations: readonly string[];
  readonly service: string;
  readonly table: TableFacts | undefined;
  /** Why it needs no inbox. */
  readonly idempotent: string | undefined;
  /** As `--undo` names it. */
  readonly undoName: string;
}

export function subscriberSections(change: SubscriberChange, prepared: Prepared, quote: Quote): readonly Section[] {
  const { subscriber, destinations, idempotent } = change;
  const { file, line } = subscriber;
  const [name, command] = [quote(subscriber.name), `inbox ${shellWord(change.undoName)}`];
  const message = destinations.length === 0 ? 'a message' : destinations.map(quote).join(' or ');
  if (idempotent !== undefined || isAnsweredIdempotent(prepared))
    return [
      {
        title: 'What changes',
        lines: [
          `${name} is marked as safe to run twice for ${message}. Its behaviour does not change.`,
          ...(idempotent === undefined ? [] : [`The reason given: ${quote(idempotent)}`]),
        ],
      },
      { title: 'Deploy first', lines: ['Nothing.'] },
      rollBack(command, 'The gates then require an inbox again.'),
    ];
  return [
    {
      title: 'Why',
      lines: [`If a message of ${message} is delivered twice, ${name} (${quote(`${file}:${line}`)}) runs twice.`],
    },
    {
      title: 'What changes',
      lines: [
        `${name} records the id of each message that has one in the inbox, and skips a message that it has already processed.`,
        ...(subscriber.bus === 'bullmq' ? ['A job that someone retries by hand can run again.'] : []),
        ...followUps(prepared, quote, 'outage', ...CHANGES),
      ],
    },
    defaults(prepared, quote),
    ...decisions(prepared, quote, undefined),
    {
      title: 'Deploy first',
      lines: [
        tableLine('inbox', change, quote, prepared.codemod === INBOX_CLAIM ? NOTHING_SKIPPED : FAILS),
        'Deploy this change before a relay repeats events to this subscriber.',
        ...followUps(prepared, quote, 'deploy'),
      ],
    },
    rollBack(command, 'Duplicates are then processed again, so first stop any relay from repeating its events.'),
  ];
}

const FAILS = 'this code fails';
const NOTHING_SKIPPED = 'no duplicate is skipped, and an error is logged';

function tableLine(
  role: string,
  { service, table }: Pick<HandlerChange, 'service' | 'table'>,
  quote: Quote,
  without: string | null,
): string {
  const migration = table?.migration ?? null;
  if (table?.isCollection === true)
    return `The indexes of the ${role} collection of ${quote(service)}${migration === null ? '' : `, from ${quote(migration)}`}.${role === 'inbox' ? ' Skipping a duplicate depends on them.' : ''}`;
  const needed = migration === null ? `The ${role} table of ${quote(service)}.` : `The migration ${quote(migration)}.`;
  return without === null ? needed : `${needed} Without the table, ${without}.`;
}

function followUps({ followUps: notes }: Prepared, quote: Quote, ...kinds: readonly NoteKind[]): readonly string[] {
  return textsOf(notes, ...kinds).map((text) => quoteMarkup(text, quote));
}

/** What the rewrite has decided without a question. */
function defaults(prepared: Prepared, quote: Quote): Section {
  return { title: 'Defaults taken', lines: followUps(prepared, quote, 'default') };
}

export const MEANINGS_TITLE = 'What the answers mean';
export const BEFORE_MERGE_TITLE = 'Before you merge';

/** A commit says the answers in words. Its pull request adds what follows from a yes or a no. */
function decisions(prepared: Prepared, quote: Quote, force: string | undefined): readonly Section[] {
  const lines = [
    ...(force === undefined ? [] : [`Gate passed by hand: ${quote(force)}`]),
    ...describeAnswers(prepared).map((text) => quoteMarkup(text, quote)),
  ];
  const meanings = new Set(prepared.followUps.flatMap(({ answer }) => answer?.meaning ?? []));
  return [
    { title: 'What the author has decided', lines },
    { title: MEANINGS_TITLE, lines: [...meanings].map((text) => quoteMarkup(text, quote)), isForReview: true },
  ];
}

function rollBack(command: string, afterwards: string | null): Section {
  return {
    title: 'To roll back',
    lines: afterwards === null ? [] : [afterwards],
    block: [`${invocation} ${command} --undo --commit`],
  };
}
