import { bearsCopies, findEventName, type Finding, type Subscriber } from '../../core/finding.js';
import { invocation, shellWord } from '../../core/invocation.js';
import type { ServiceFacts, TableFacts } from '../../plan/facts.js';
import { recoveryCommand, SECOND_HALF } from '../../plan/recovery.js';
import type { Prepared } from '../../rewrite/execute.js';
import { OUTAGE_FAILS_NO_REQUEST } from '../../rewrite/engine/questions/protection.js';
import { needsOnlyTransaction } from '../../rewrite/php/rules/own-database.js';
import { quoteMarkup, type Quote, type Section } from '../git/description.js';
import { isWarning } from './notes.js';
import type { RewriteStage } from '../../rewrite/engine/codemod.js';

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
  readonly hasConnector?: boolean;
  readonly recovery?: ServiceFacts['recovery'] | undefined;
}

/** Names a message by its bus where only the run time knows its name. */
export function eventLabel({ publish }: Finding): string {
  return findEventName(publish) ?? `its ${publish.bus} message`;
}

const NEEDS_QUEUE =
  "If no queue is bound for the event, RabbitMQ dropped it silently, whereas the relay retries it and then marks its row as failed. To go on dropping it, set 'options: { mandatory: false }' in its route.";

export function handlerSections(change: HandlerChange, prepared: Prepared, quote: Quote): readonly Section[] {
  const { name, findings, to, service, subscribers, force } = change;
  const events = [...new Set(findings.map(eventLabel))].map(quote).join(', ');
  const handler = quote(findings[0]?.handler.name ?? name);
  const inboxes = subscribers.length === 0 ? '' : `: ${subscribers.map((each) => quote(each.name)).join(', ')}`;
  const everyInbox = `The inbox of every subscriber${inboxes}. Check other repositories too.`;
  const texts = findings.every(needsOnlyTransaction)
    ? { changes: [], first: [], back: 'Nothing else has to be undone.' }
    : to === 'dual-publish'
      ? {
          changes: [
            `${handler} stores ${events} in the outbox${prepared.protection === 'gap' ? ' before it sends' : ', in the same transaction as its write'}.`,
            `It still publishes directly. ${describeDelivery(change, prepared, quote)}`,
          ],
          first: [tableLine('outbox', change, quote), ...(change.hasRelay ? [everyInbox] : [])],
          back: 'The outbox table and its rows can stay.',
        }
      : {
          changes: [
            `${handler} no longer publishes ${events} itself. The relay delivers from the outbox, after the commit and at least once.`,
            ...(findings.some(({ publish }) => /amqp|golevelup/.test(publish.bus)) ? [NEEDS_QUEUE] : []),
          ],
          first: [
            `The relay of ${quote(service)}${change.recovery?.needsCutOver === false ? '' : ', after its cut-over'}. Without it, nothing is delivered.`,
            everyInbox,
          ],
          back: `The handler then publishes directly again, ${describeDuplicates(change, quote)}`,
        };
  const [outage, changes] = splitOutage(followUps(prepared, quote, 'change'));
  return [
    { title: 'In an outage', lines: outage },
    {
      title: 'What could be lost',
      lines: [...new Set(findings.map((finding) => risk(finding, quote)))],
      // The steps describe the code without its scope.
      block: (to === 'dual-publish' ? findings : []).flatMap(({ witness }, index) => [
        ...(index === 0 ? [] : ['']),
        ...witness.map(({ step, file, line, text }) => `${step}. ${file}:${line}  ${text}`),
      ]),
    },
    { title: 'What changes', lines: [...texts.changes, ...changes] },
    defaults(prepared, quote),
    decisions(prepared, quote, force),
    { title: 'Deploy first', lines: [...texts.first, ...followUps(prepared, quote, 'deploy')] },
    rollBack(`rewrite ${shellWord(name)}`, texts.back, quote),
  ];
}

/** What an outage now does to the request is said first. */
function splitOutage(lines: readonly string[]): readonly [readonly string[], readonly string[]] {
  const isOutage = (line: string): boolean => line === OUTAGE_FAILS_NO_REQUEST;
  return [lines.filter(isOutage), lines.filter((line) => !isOutage(line))];
}

/** For a scope of an earlier release. */
export function outcomeSections(name: string, prepared: Prepared, quote: Quote): readonly Section[] {
  const before = 'Until now a failed send failed the request, and its event was sent later all the same.';
  return [
    { title: 'What changes', lines: [...followUps(prepared, quote, 'change'), before] },
    rollBack(`rewrite ${shellWord(name)}`, 'The handler then stays at dual-publish.', quote),
  ];
}

/** Says who sends a stored event whose direct publish has failed. */
function describeDelivery(
  { hasRelay, hasConnector, recovery, service, findings }: HandlerChange,
  prepared: Prepared,
  quote: Quote,
): string {
  if (hasConnector === true)
    return "Debezium's connector sends every stored row too, even if that publish fails, so subscribers get each event twice from the first deployment on.";
  const withdraws = prepared.changes.some(
    ({ before, after }) => before !== null && countWithdrawing(after) > countWithdrawing(before),
  );
  const withdrawn = withdraws ? 'If that fails, the event is withdrawn and never sent, as today. ' : '';
  if (hasRelay)
    return `${withdrawn}The service has a relay, so subscribers get each event twice once the relay has its route.`;
  const byRelay = `${withdrawn}A stored event is delivered only once the relay runs.`;
  const isPhp = findings[0]?.handler.file.endsWith('.php') === true;
  if (!isPhp && !prepared.changes.some(({ after }) => /\b[wW]ithOutbox\(/.test(after ?? ''))) return byRelay;
  if (recovery == null) return `${byRelay} ${quote(recoveryCommand(service))} has the service send it instead.`;
  const cause = withdraws ? `${withdrawn}If the process dies before the send` : 'If that fails or the process dies';
  // The notes of the rewrite name each event that recovery cannot send, or not yet.
  return prepared.followUps.some((note) => /once a relay runs|add: recoverWith/.test(note))
    ? `${cause}, recovery sends the stored event, with the exceptions below.`
    : `${cause}, the service sends the stored event itself, so nothing more is needed. ${SECOND_HALF}`;
}

/** Counts the scopes that take their message back when its send fails. Comments do not count. */
function countWithdrawing(source: string | null): number {
  return source?.match(/^(?!\s*(?:\/?\*|\/\/)).*\bwithdraw: true\b/gm)?.length ?? 0;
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
    { title: 'What changes', lines: followUps(prepared, quote, 'change') },
    defaults(prepared, quote),
    decisions(prepared, quote, undefined),
    { title: 'Deploy first', lines: first.length > 0 ? first : ['Nothing.'] },
    rollBack(
      `${command} ${shellWord(name)}`,
      'Keep the event and its mapping while a row or a queue may hold one.',
      quote,
    ),
  ];
}

function risk(finding: Finding, quote: Quote): string {
  const [handler, event] = [quote(finding.handler.name), quote(eventLabel(finding))];
  if (finding.kind === 'phantom-event')
    return `${handler} publishes ${event} before its write is committed. If the write fails, subscribers act on something that never happened.`;
  if (finding.protection === 'gap')
    return `${handler} commits its write before it stores ${event}. A crash in between loses the event, before and after this change.`;
  return finding.stage === 'legacy'
    ? `${handler} commits its write and then publishes ${event}. A crash or a broker failure in between loses the event.`
    : `A crash after the commit loses the direct publish of ${event} in ${handler}. The outbox already holds the event.`;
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
  if (idempotent !== undefined)
    return [
      {
        title: 'What changes',
        lines: [
          `${name} is marked as safe to run twice for ${message}. Its behaviour does not change.`,
          `The reason given: ${quote(idempotent)}`,
        ],
      },
      { title: 'Deploy first', lines: ['Nothing.'] },
      rollBack(command, 'The gates then require an inbox again.', quote),
    ];
  return [
    {
      title: 'What could go wrong',
      lines: [`If ${message} is delivered twice, ${name} (${quote(`${file}:${line}`)}) does its work twice.`],
    },
    {
      title: 'What changes',
      lines: [
        `${name} records the id of each message in the inbox, and skips a message that it has already processed.`,
        ...followUps(prepared, quote, 'change'),
      ],
    },
    defaults(prepared, quote),
    decisions(prepared, quote, undefined),
    {
      title: 'Deploy first',
      lines: [
        tableLine('inbox', change, quote),
        'Deploy this change before a relay delivers to this subscriber.',
        ...followUps(prepared, quote, 'deploy'),
      ],
    },
    rollBack(command, 'Stop the relay first: without the inbox, duplicates are processed again.', quote),
  ];
}

function tableLine(role: string, { service, table }: Pick<HandlerChange, 'service' | 'table'>, quote: Quote): string {
  const migration = table?.migration ?? null;
  return `The ${role} table of ${quote(service)}${migration === null ? '' : `: run the migration ${quote(migration)}`}. Without the table, this code fails.`;
}

const DEFAULT = 'Default: ';

type Topic = 'change' | 'default' | 'answer' | 'deploy';

function topicOf(note: string): Topic {
  if (note.startsWith(DEFAULT)) return 'default';
  return note.startsWith('Answer ')
    ? 'answer'
    : /^(?:Before this goes live|Rebuild ')/.test(note)
      ? 'deploy'
      : 'change';
}

function followUps({ followUps: notes }: Prepared, quote: Quote, topic: Topic): readonly string[] {
  return notes.filter((note) => !isWarning(note) && topicOf(note) === topic).map((note) => quoteMarkup(note, quote));
}

/** What the rewrite has decided without a question. */
function defaults(prepared: Prepared, quote: Quote): Section {
  const lines = followUps(prepared, quote, 'default').map((note) => note.slice(DEFAULT.length));
  return { title: 'Defaults taken', lines };
}

export const ANSWERS_TITLE = 'Answers given';
export const BEFORE_MERGE_TITLE = 'Before you merge';

function decisions(prepared: Prepared, quote: Quote, force: string | undefined): Section {
  const { answers = {} } = prepared;
  return {
    title: ANSWERS_TITLE,
    lines: [
      ...(force === undefined ? [] : [`Gate passed by hand: ${quote(force)}`]),
      ...Object.entries(answers).map(([id, value]) => `Answer: ${quote(`${id}=${value}`)}`),
      ...followUps(prepared, quote, 'answer'),
    ],
  };
}

function rollBack(command: string, afterwards: string, quote: Quote): Section {
  return {
    title: 'How to roll back',
    lines: [afterwards, `Run ${quote('git revert')} on this commit or, if later rewrites share its generated files:`],
    block: [`${invocation} ${command} --undo --commit`],
  };
}
