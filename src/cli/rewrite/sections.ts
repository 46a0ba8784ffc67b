import { listSubjects, textsOf, type NoteKind } from '../../core/note.js';
import { bearsCopies, busLabel, findEventName, type Finding, type Subscriber } from '../../core/finding.js';
import { groupBy } from '../../core/group.js';
import { invocation, shellWord } from '../../core/invocation.js';
import { canLoseEvent, weakestOf } from '../../core/protection.js';
import { SCOPE_CALL } from '../../core/scope-names.js';
import type { ServiceFacts, TableFacts } from '../../plan/facts.js';
import { recoveryCommand } from '../../plan/recovery.js';
import { INBOX_CLAIM } from '../../rewrite/engine/inbox-kind.js';
import { bearsCopiesOf } from '../../plan/route-subscribers.js';
import type { Prepared } from '../../rewrite/execute.js';
import { needsOnlyTransaction } from '../../rewrite/php/shared/rules/own-database.js';
import { quoteMarkup, type Quote, type Section } from '../git/description.js';
import type { RewriteStage } from '../../rewrite/engine/codemod.js';
import { describeAnswers } from './answer-words.js';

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

/** Says what each name is, since a queue called `file` does not read as a message. */
function listEvents(findings: readonly Finding[], quote: Quote): string {
  const describe = ({ publish }: Finding): string => {
    const name = findEventName(publish);
    if (publish.bus !== 'bullmq')
      return name === null ? `its ${busLabel(publish)} message` : `the event ${quote(name)}`;
    const job = publish.job === undefined ? 'a job' : `the job ${quote(publish.job)}`;
    return name === null || name === publish.job ? job : `${job} (queue ${quote(name)})`;
  };
  return listSubjects([...new Set(findings.map(describe))]);
}

const NEEDS_QUEUE =
  "If no queue is bound for the event, RabbitMQ dropped it silently, whereas the relay retries it and then marks its row as failed. To go on dropping it, set 'options: { mandatory: false }' in its route.";

export function handlerSections(change: HandlerChange, prepared: Prepared, quote: Quote): readonly Section[] {
  const { name, findings, to, service, subscribers, force } = change;
  const events = listEvents(findings, quote);
  const handler = quote(findings[0]?.handler.name ?? name);
  const inboxes = subscribers.length === 0 ? '' : `: ${subscribers.map((each) => quote(each.name)).join(', ')}`;
  const everyInbox = `The inbox of every subscriber${inboxes}. Check other repositories too.`;
  const repeatsAll = change.repeatsOnRequest !== true;
  const texts = findings.every(needsOnlyTransaction)
    ? { changes: [], first: [], back: 'Nothing else has to be undone.' }
    : to === 'dual-publish'
      ? {
          changes: [
            `${handler} stores ${events} in the outbox table${describeMoment(prepared)}.`,
            `It still publishes directly. ${describeDelivery(change, prepared, quote)}`,
            ...describeRecovery(change, prepared),
            ...describeCommits(prepared, quote),
            ...describeSharedEdits(change, prepared, quote),
          ],
          first: [
            tableLine('outbox', change, quote, isQuiet(prepared) ? NOTHING_STORED : FAILS),
            ...(change.hasRelay && repeatsAll ? [everyInbox] : []),
          ],
          back: 'The outbox table and its rows can stay.',
        }
      : {
          changes: [
            `${handler} no longer publishes ${events} itself. The relay delivers from the outbox, after the commit and at least once.`,
            ...(findings.some(({ publish }) => /amqp|golevelup/.test(publish.bus)) ? [NEEDS_QUEUE] : []),
          ],
          first: [
            `The relay of ${quote(service)}${change.recovery?.needsCutOver === false ? '' : ', after its cut-over'}. Without it, nothing is delivered.`,
            ...(repeatsAll ? [everyInbox] : adviseInboxes(change, quote)),
          ],
          back: `The handler then publishes directly again, ${repeatsAll ? describeDuplicates(change, quote) : 'and recovery sends what that misses.'}`,
        };
  const isFirstStage = to === 'dual-publish';
  const losses = [
    ...describeCrash(change, prepared, quote),
    ...followUps(prepared, quote, 'guess', 'unrecovered'),
    ...(addsOption(prepared, 'withdraw') ? ['A send that fails loses the event, as today.'] : []),
  ];
  return [
    { title: 'Limits', lines: followUps(prepared, quote, 'limit') },
    {
      title: 'Why',
      lines: isFirstStage
        ? describeRisks(findings, quote)
        : [
            `Today ${handler} sends ${events}, and ${repeatsAll ? 'the relay sends the stored copy' : 'stores it'} too. One path is enough.`,
          ],
      block: isFirstStage ? listSteps(findings) : [],
    },
    {
      title: 'What changes',
      lines: [...texts.changes, ...followUps(prepared, quote, 'outage', 'change', 'body-id', 'task')],
    },
    { title: 'What can still be lost', lines: losses },
    defaults(prepared, quote),
    ...decisions(prepared, quote, force),
    { title: 'Deploy first', lines: [...texts.first, ...followUps(prepared, quote, 'deploy')] },
    rollBack(`rewrite ${shellWord(name)}`, texts.back, quote),
  ];
}

function describeCrash({ to, findings }: HandlerChange, prepared: Prepared, quote: Quote): readonly string[] {
  if (to !== 'dual-publish') return describeRemainingLoss(findings);
  if (prepared.protection === 'all-writes') return [NO_LOSS];
  const stated = [...describeMixedProtection(findings, prepared, quote), ...followUps(prepared, quote, 'protection')];
  return stated.length > 0 || prepared.protection === undefined ? stated : describeRemainingLoss([prepared]);
}

/** Where only some messages have a gap, says which. The line tells two messages of one name apart. */
function describeMixedProtection(
  findings: readonly Finding[],
  { protections = {} }: Prepared,
  quote: Quote,
): readonly string[] {
  const inGap = findings.filter(({ id }) => protections[id] === 'gap');
  const others = findings.filter((each) => !inGap.includes(each));
  if (inGap.length === 0 || others.length === 0) return [];
  const describe = (finding: Finding): string =>
    `${listEvents([finding], quote)} of the old line ${(finding.publish.path[0] ?? finding.publish).line}`;
  const list = (group: readonly Finding[]): string => listSubjects([...new Set(group.map(describe))]);
  const limit = others.some(({ id }) => protections[id] === 'conditional') ? ', unless it has to commit early' : '';
  return [
    `A crash can still lose ${list(inGap)}. The last write before ${list(others)} commits together with it if that write succeeds${limit}. A crash or a failure can leave an earlier write without it.`,
  ];
}

function describeCommits({ changes }: Prepared, quote: Quote): readonly string[] {
  const countIn = (source: string | null): number => source?.match(/\bcommitSoFar\(/g)?.length ?? 0;
  if (!changes.some(({ before, after }) => before !== null && countIn(after) > countIn(before))) return [];
  return [
    `${quote('commitSoFar()')} commits the writes up to that line, so that the call after it sees them, as today.`,
  ];
}

const NO_LOSS =
  'Nothing if this service crashes: the writes up to the publish commit together with their event, or not at all.';

/** For a change without a note on its protection, such as that to outbox-only. */
function describeRemainingLoss(parts: readonly Pick<Finding, 'protection'>[]): readonly string[] {
  const losses = {
    'all-writes': NO_LOSS,
    'last-write': 'As before, a crash before the last write leaves the earlier writes without an event.',
    conditional:
      'As before, a crash loses the event of a run that waits for an outside call between its last write and the publish.',
    gap: 'As before, a crash between the commit of the write and the publish loses the event.',
  };
  const protection = weakestOf(parts.map((each) => each.protection));
  return protection === undefined ? [] : [losses[protection]];
}

/** Returns the last write and the publish of the first message, as they are without the scope. */
function listSteps([first]: readonly Finding[]): readonly string[] {
  const witness = first?.witness ?? [];
  const shown = (['write', 'publish'] as const).map((wanted) => witness.findLast(({ role }) => role === wanted));
  return witness
    .filter((step) => shown.includes(step))
    .map(({ file, line, text }) => `${file}:${line}  ${text.replace(/\bcapture\(\w+, ([\w.]+)\)/, '$1')}`);
}

const CHANGES: readonly NoteKind[] = ['protection', 'change', 'body-id', 'unrecovered', 'task'];

/** Says when the event is stored, by the options that the patch writes. */
function describeMoment(prepared: Prepared): string {
  if (addsOption(prepared, 'sendFirst')) return ', after it has begun to send';
  if (prepared.protection === 'last-write') return ', in the same transaction as its last write before the publish';
  if (prepared.protection === 'conditional')
    return ', in the same transaction as its last write, unless the run waits for something else in between';
  if (prepared.protection !== 'gap') return ', in the same transaction as its write';
  const isMixed = Object.values(prepared.protections ?? {}).some((each) => each !== 'gap');
  return isMixed
    ? '. Not every message commits together with the write'
    : ' before it sends, but after its write has committed';
}

/** For a scope of an earlier release. */
export function outcomeSections(name: string, prepared: Prepared, quote: Quote): readonly Section[] {
  const before = 'Until now a failed send failed the request, and its event was still sent later.';
  return [
    { title: 'What changes', lines: [...followUps(prepared, quote, 'outage', ...CHANGES), before] },
    rollBack(`rewrite ${shellWord(name)}`, 'The handler then stays at dual-publish.', quote),
  ];
}

/** Says who sends a stored event whose direct publish has failed. */
function describeDelivery(
  { hasRelay, repeatsOnRequest, hasConnector, recovery, service, findings }: HandlerChange,
  prepared: Prepared,
  quote: Quote,
): string {
  if (hasConnector === true)
    return "Debezium's connector sends every stored row too, even if that publish fails, so subscribers get each event twice from the first deployment on.";
  const withdraws = addsOption(prepared, 'withdraw');
  const withdrawn = withdraws
    ? 'If that fails, the stored event is deleted, and the code gets the error, as today. '
    : '';
  if (hasRelay && repeatsOnRequest !== true)
    return `${withdrawn}The service has a relay, so subscribers get each event twice once the relay has its route.`;
  const byRelay = `${withdrawn}A stored event is delivered only once the relay runs.`;
  const isPhp = findings[0]?.handler.file.endsWith('.php') === true;
  if (!isPhp && !prepared.changes.some(({ after }) => SCOPE_CALL.test(after ?? ''))) return byRelay;
  if (recovery == null) return `${byRelay} ${quote(recoveryCommand(service))} has the service send it instead.`;
  const limit = textsOf(prepared.followUps, 'unrecovered').length > 0 ? ', with the exceptions below' : '';
  if (withdraws) return `${withdrawn}If the process dies before the send, recovery sends the stored event${limit}.`;
  if (addsOption(prepared, 'sendFirst')) return `If that fails, recovery sends the stored event${limit}.`;
  const death = canLoseEvent(prepared.protection) ? 'the process dies after the event is stored' : 'the process dies';
  const explainsOutage = textsOf(prepared.followUps, 'outage').length > 0;
  return `If ${explainsOutage ? '' : 'that fails or '}${death}, recovery sends the stored event${limit}.`;
}

function describeRecovery({ hasRelay, hasConnector, recovery }: HandlerChange, prepared: Prepared): readonly string[] {
  const isUsed = recovery != null && !hasRelay && hasConnector !== true && isQuiet(prepared);
  return isUsed
    ? [
        'Recovery runs in this service, and polls the table for unsent events. A row keeps the whole message, with any secret in it, until it is deleted, by default 14 days after its send.',
      ]
    : [];
}

/** Names the team's files, other than the handler's own, in which the patch wraps a call. */
function describeSharedEdits({ findings }: HandlerChange, prepared: Prepared, quote: Quote): readonly string[] {
  if (!addsOption(prepared, 'quiet')) return [];
  const countIn = (source: string | null): number => source?.match(WRAPPED_CALL)?.length ?? 0;
  const files = prepared.changes
    .filter(({ file, before }) => before !== null && file !== findings[0]?.handler.file)
    .filter(({ before, after }) => countIn(after) > countIn(before))
    .map(({ file }) => quote(file));
  if (files.length === 0) return [];
  return [`It also wraps calls in ${listSubjects(files)}. Outside a rewritten handler, they run as before.`];
}

const WRAPPED_CALL = /\b(?:capture|captureCall|commitSoFar|afterCommit|waitFor|sendAs|harmless|outsideScope)\(/g;

/** Whether the patch sets an option of a scope to `true`. Comments do not count. */
function addsOption({ changes }: Prepared, name: 'quiet' | 'withdraw' | 'sendFirst'): boolean {
  const implied = name === 'quiet' ? String.raw`|(?<!>)[dD]ualPublish\(` : '';
  const option = new RegExp(String.raw`^(?!\s*(?:/?\*|//)).*\b(?:${name}: true\b${implied})`, 'gm');
  const countIn = (source: string | null): number => source?.match(option)?.length ?? 0;
  return changes.some(({ before, after }) => before !== null && countIn(after) > countIn(before));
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
    rollBack(
      `${command} ${shellWord(name)}`,
      'Keep the event and its mapping while a row or a queue may hold one.',
      quote,
    ),
  ];
}

/** Says each risk once, for all events that share it. */
function describeRisks(findings: readonly Finding[], quote: Quote): readonly string[] {
  const alike = groupBy(findings, (finding) => risk(finding, '', quote));
  return [...alike.values()].flatMap((group) => {
    const events = listEvents(group, quote);
    return group.slice(0, 1).map((finding) => risk(finding, events, quote));
  });
}

function risk(finding: Finding, events: string, quote: Quote): string {
  const handler = quote(finding.handler.name);
  if (finding.mayBeUncommitted === true && finding.stage === 'legacy')
    return `Today ${handler} publishes ${events} before or after its write commits, depending on the run. A crash or a rollback can leave one without the other.`;
  if (finding.kind === 'phantom-event')
    return `Today ${handler} publishes ${events} before its write is committed. If the write fails, subscribers act on something that never happened.`;
  if (finding.protection === 'gap')
    return `${handler} commits its write before it stores ${events}. A crash in between loses the event, before and after this change.`;
  if (finding.protection === 'conditional')
    return `${handler} stores ${events} with its last write, unless that has to commit early. A crash in such a run loses the event, before and after this change.`;
  return finding.stage === 'legacy'
    ? `Today ${handler} commits its write and then publishes ${events}. A crash or a broker failure in between loses the event.`
    : `A crash after the commit loses the direct publish of ${events} in ${handler}. The outbox already holds the event.`;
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
    rollBack(command, 'Duplicates are then processed again, so first stop any relay from repeating its events.', quote),
  ];
}

const FAILS = 'this code fails';
const NOTHING_SKIPPED = 'no duplicate is skipped, and an error is logged';
const NOTHING_STORED = 'no send is protected, and an error is logged';

function isQuiet(prepared: Prepared): boolean {
  return (
    addsOption(prepared, 'quiet') || prepared.changes.some(({ after }) => /box->(?:scope|quiet)\(/.test(after ?? ''))
  );
}

function tableLine(
  role: string,
  { service, table }: Pick<HandlerChange, 'service' | 'table'>,
  quote: Quote,
  without: string,
): string {
  const migration = table?.migration ?? null;
  if (table?.isCollection === true)
    return `The indexes of the ${role} collection of ${quote(service)}${migration === null ? '' : `, from ${quote(migration)}`}. MongoDB 4.4 and later create a missing collection by themselves, but not its indexes.${role === 'inbox' ? ' Skipping a duplicate depends on them.' : ''}`;
  return `The ${role} table of ${quote(service)}${migration === null ? '' : `: run the migration ${quote(migration)}`}. Without the table, ${without}.`;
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

function rollBack(command: string, afterwards: string, quote: Quote): Section {
  return {
    title: 'How to roll back',
    lines: [afterwards, `Run ${quote('git revert')} or, if later rewrites share generated files:`],
    block: [`${invocation} ${command} --undo --commit`],
  };
}
