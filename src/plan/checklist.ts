import { escapeControlCharacters } from '../core/control-characters.js';
import { invocation, shellWord } from '../core/invocation.js';
import type { Protection, Question, Reason } from '../core/outcome.js';
import { formatCause, type Cause } from '../core/causes.js';
import { canLoseEvent, CRASH_LEAVES } from '../core/protection.js';
import { bearsCopies, type Finding, type Subscriber } from '../core/finding.js';
import { describeOtherProtections } from '../core/record-words.js';
import { recordMessage } from '../core/rewrite-record.js';
import { describeStake } from '../core/stake.js';
import { subscriberSubject, titleOf } from '../core/subject.js';
import { canRepeat, isRepeated, listServiceCopies } from './copies.js';
import { mayBeDiscarded } from './discards.js';
import { cutOverOf, hasOnlyConnector, needsCutOver, type ProjectFacts, type ServiceFacts } from './facts.js';
import {
  bearsStoredCopies,
  cutOver,
  gatesFor,
  inboxes,
  relayStable,
  relaySubscribers,
  repeatsAll,
  type Gate,
} from './gates.js';
import type { Block, Item, Line } from './document.js';
import { audienceOf } from './event-map.js';
import { findProtection, OUTAGE_ONLY, putGapsLast } from './gaps.js';
import type { HandlerState } from './handlers.js';
import { isLeft, listLeftOut } from './left-out.js';
import { MAIL_ADVICE } from './mails.js';
import { code, text } from './markdown.js';
import { describeMeasured, lowerToMeasured, measureProtection } from './measured.js';
import { canRelayInside, listMessages, storedSubscribers } from './next.js';
import { proofSentence } from './proof-text.js';
import { findShownProof, isDisproved } from './proofs.js';
import { gateReason } from './reasons.js';
import { isAtRest, isProtected, SECOND_HALF } from './recovery.js';
import { checkRepeated, repeatGate } from './repeat-gate.js';

/** Whether the next rewrite of a handler is possible, and why not. */
export interface RewriteVerdict {
  readonly possible: boolean;
  readonly reasons: readonly Reason[];
  /** With no reasons, answers to these are all that is missing. */
  readonly questions?: readonly Question[];
  /** What a crash can leave after the rewrite to dual-publish. */
  readonly protection?: Protection | undefined;
  /** Why that protection, or the one that a rewritten handler has, is `conditional` or `gap`. */
  readonly causes?: readonly Cause[] | undefined;
  /** The form of the rewrite to dual-publish. */
  readonly form?: 'explicit' | 'captured' | undefined;
}

export interface ChecklistInput {
  readonly facts: ProjectFacts;
  readonly rewriteOf: (finding: Finding) => RewriteVerdict;
  readonly inboxOf: (subscriber: Subscriber) => RewriteVerdict;
  readonly hasBaseline: boolean;
  /** The sentence that names the code that was not read. */
  readonly notRead?: string | null;
}

const byHand = '*(by hand)*';
const noRewrite = 'by hand, because outboxify cannot verify a rewrite';

/** The way to the outbox as a list: per service, per handler and per event, with the commands. */
export function checklist(input: ChecklistInput): readonly Block[] {
  const { facts } = input;
  const services = facts.services.filter((service) => service.handlers.length > 0 || service.subscribers.length > 0);
  const planned = facts.handlers.filter((handler) => !isLeft(handler));
  const events = [...new Set(planned.flatMap((handler) => handler.events))];
  const blocks: readonly Block[] = [
    summary,
    section('services', 'Services'),
    ...services.map((service) => serviceBlock(service, facts)),
    section('handlers', 'Handlers, highest priority first'),
    ...putGapsLast(planned, input.rewriteOf).map((handler) =>
      handlerBlock(handler, handlerKey(handler, facts.handlers), input),
    ),
    ...leftOutBlocks(facts),
    { ...section('events', 'Events'), folded: foldedHalf },
    ...events.map((event) => ({ ...eventBlock(event, input), folded: [] })),
    ...mailBlocks(facts),
    guard(input),
  ];
  return isSecondHalfDue(facts) ? blocks.map(({ key, lines }) => ({ key, lines })) : blocks;
}

const foldedHalf = [
  '## Optional: inboxes, relay and outbox-only',
  '',
  `Their steps appear in this plan once you begin, with ${command('relay --inside --commit')} or ${command('migration inbox --commit')}.`,
];

/** Whether the optional half is begun, or is not optional because recovery does not cover a handler. */
function isSecondHalfDue(facts: ProjectFacts): boolean {
  const isBegun = ({ config, inbox, hasRelay, connectorTypes }: ServiceFacts): boolean =>
    inbox.hasCode || hasRelay || connectorTypes !== undefined || cutOverOf(facts, config.name) !== null;
  return (
    facts.handlers.length === 0 ||
    facts.subscriberArgs.length > 0 ||
    facts.services.some(isBegun) ||
    facts.handlers.some((handler) => handler.stage !== 'legacy' && !isProtected(handler, facts))
  );
}

function section(key: string, title: string): Block {
  return { key, lines: [`## ${title}`] };
}

const summary: Block = {
  key: 'summary',
  lines: [
    '## How to use this plan',
    '',
    `Run ${command('plan')} to update it: it ticks the steps that the code and the recorded evidence show as done.`,
    `It keeps your text outside the marked blocks, your lines that begin with \`>\`, and your ticks on steps marked ${byHand}.`,
    '',
    '1. For each service: the outbox table.',
    '2. For each handler, from the top: dual-publish. The direct publish stays.',
    '',
    `A service with recovery sends the events that it has stored but not sent, so its handlers are now protected, except in a gap. ${SECOND_HALF}`,
    '',
    '3. For each service: the relay, after the steps that it waits for, if any are listed.',
    '4. For each event: the inbox of every subscriber, and a trial with both copies. A relay inside the service needs neither.',
    '5. For each handler, from the top: outbox-only, once its gates are met.',
    '',
    `After a rewrite, ${command('prove -- <your test command>')} compares the handler with its original code. No step waits for that.`,
  ],
};

function serviceBlock(service: ServiceFacts, facts: ProjectFacts): Block {
  const { name } = service.config;
  const firstHalf = [
    `### Service ${code(name)}`,
    '',
    ...(service.handlers.length > 0 ? tableItems('outbox', service) : []),
  ];
  return {
    key: `service ${plain(name)}`,
    folded: service.handlers.length > 0 ? firstHalf : [],
    lines: [
      ...firstHalf,
      ...(service.subscribers.length > 0 ? tableItems('inbox', service) : []),
      ...(service.handlers.length > 0 ? relayItems(service, facts) : []),
    ],
  };
}

function tableItems(role: 'outbox' | 'inbox', service: ServiceFacts): readonly Item[] {
  const { name } = service.config;
  const { hasCode, migration } = service[role];
  return [
    {
      text: `${role} table: ${command(`migration ${role} --service ${shellWord(name)}${service.migrationFlags ?? ''} --commit`)}`,
      done: hasCode && migration !== null,
    },
    {
      text: `${role} migration has run in production, and ${command(`check --service ${shellWord(name)} --db <url>`)} passes ${byHand}`,
      done: null,
    },
  ];
}

function relayItems(service: ServiceFacts, facts: ProjectFacts): readonly Line[] {
  const { config, hasRelay } = service;
  const whole = { service: config.name, subscribers: storedSubscribers(service) };
  const stored = storedGate(service);
  const { name } = config;
  const record = command(`status --service ${shellWord(name)} --db <url> --record --commit`);
  const isStable = relayStable(whole, facts).reasons.length === 0;
  if (hasOnlyConnector(service))
    return [
      { text: `connector runs in production, with its alerts ${byHand}`, done: null },
      { text: `connector delivers: ${record}`, done: isStable },
    ];
  const everyInbox = repeatsAll(service)
    ? inboxes({ subscribers: relaySubscribers(service, facts) }, facts)
    : toRepeatGate(checkRepeated(service, facts));
  const isInside = canRelayInside(service) && service.recovery?.relay !== 'process';
  const relay = command(`relay${isInside ? ' --inside' : ''} --service ${shellWord(name)} --commit${gateFlags(facts)}`);
  const ofCutOver = [
    {
      text: `cut-over: ${command(`ops cut-over --service ${shellWord(name)} --commit${gateFlags(facts)}`)}`,
      done: cutOverOf(facts, config.name) !== null,
    },
    ...gateLine(cutOverOf(facts, config.name) === null ? [stored, everyInbox] : []),
  ];
  return [
    ...(needsCutOver(service) || cutOverOf(facts, name) !== null ? ofCutOver : []),
    { text: `relay: ${relay}`, done: hasRelay },
    ...(isInside && !hasRelay ? ['  Leave out `--inside` for a separate process, which can keep the order.'] : []),
    ...gateLine(hasRelay ? [] : [stored, everyInbox, cutOver(config.name, facts)]),
    { text: `relay runs in production, with its alerts ${byHand}`, done: null },
    ...(isInside ? [] : [...trialItems(service, facts), { text: `relay stable: ${record}`, done: isStable }]),
  ];
}

/** A separate relay has a publisher of its own, which nothing else tries before the direct publish goes. */
function trialItems(service: ServiceFacts, facts: ProjectFacts): readonly Line[] {
  if (repeatsAll(service)) return [];
  const flags = `--service ${shellWord(service.config.name)} --commit${gateFlags(facts)}`;
  const copies = listServiceCopies(service, facts).filter((copy) => canRepeat(copy) && !mayBeDiscarded(copy, service));
  return copies.flatMap((copy) => {
    const how = command(`relay --repeat ${shellWord(copy.name)} ${flags}`);
    const done = service.hasRelay && isRepeated(copy, service);
    return [
      { text: `trial of ${code(copy.name)} with both copies (recommended): ${how}`, done },
      ...gateLine(done ? [] : [toRepeatGate(repeatGate([copy], facts))]),
    ];
  });
}

function toRepeatGate(reasons: readonly Reason[]): Gate {
  const isUnknown = reasons.some((reason) => reason.code === 'no-known-subscriber');
  return {
    id: 'inboxes',
    title: isUnknown ? 'a known subscriber with an inbox' : 'inbox of every subscriber',
    reasons,
  };
}

/** A relay has something to deliver once an event is stored. */
function storedGate({ handlers }: ServiceFacts): Gate {
  const isMet = handlers.some(({ stage }) => stage !== 'legacy');
  return {
    id: 'stored-events',
    title: 'at least one handler at dual-publish',
    reasons: isMet ? [] : [gateReason('no-stored-events', 'No handler of the service stores its event yet.')],
  };
}

/** Unique in the document: handlers that are called alike in one file are told apart by their events, then by their order. */
function handlerKey(handler: HandlerState, all: readonly HandlerState[]): string {
  const before = all.slice(0, all.indexOf(handler));
  const isAlike = (other: HandlerState): boolean => other.file === handler.file && other.name === handler.name;
  const key = `handler ${plain(handler.file)}#${plain(handler.name)}`;
  if (all.filter(isAlike).length === 1) return key;
  const events = handler.events.join(', ');
  const count = before.filter((other) => isAlike(other) && other.events.join(', ') === events).length;
  return `${key} ${plain(events)}${count === 0 ? '' : ` (${count + 1})`}`;
}

function handlerBlock(handler: HandlerState, key: string, { facts, rewriteOf }: ChecklistInput): Block {
  const about = [
    // A rewrite changes the order by which the scan tells the kind.
    ...(handler.kind === null || handler.stage !== 'legacy' ? [] : [handler.kind]),
    handler.entry,
    count(handler.subscribers.length, 'subscriber'),
    ...(handler.awaited ? [] : ['not awaited']),
    ...listMessages(handler).map(code),
    code(handler.file),
  ];
  const first = handler.stage === 'legacy' ? verdictOf(handler, rewriteOf) : null;
  const questions = handler.stage === 'legacy' && first === null ? questionsOf(handler, rewriteOf) : [];
  const proof = findShownProof(facts, handler);
  const outboxOnly = rewriteLines(handler, 'outbox-only', {
    verdict: handler.stage === 'dual-publish' ? verdictOf(handler, rewriteOf) : null,
    gates: gatesFor('outbox-only', handler, facts),
    isLater: first !== null,
    flags: gateFlags(facts),
  });
  const needsTask = first !== null || canLoseEvent(findProtection(handler, rewriteOf));
  const around = (secondHalf: readonly Line[]): readonly Line[] => [
    `### ${code(titleOf(handler))}`,
    '',
    about.join(' · '),
    '',
    ...[...new Set(handler.findings.flatMap((each) => describeStake(each) ?? []))].flatMap((each) => [text(each), '']),
    ...rewriteLines(handler, 'dual-publish', {
      verdict: first,
      questions,
      gates: gatesFor('dual-publish', handler, facts),
    }),
    ...secondHalf,
    ...(isAtRest(handler, facts) && !isDisproved(proof)
      ? ['', 'Recovery sends its unconfirmed events, so outbox-only is optional.']
      : []),
    ...protectionLines(handler, { facts, rewriteOf }, first === null).flatMap((each) => ['', each]),
    ...(needsTask
      ? ['', `To protect it by hand: ${command(`explain ${shellWord(handler.subject)} --format markdown`)}`]
      : []),
    ...(proof === undefined ? [] : ['', `Proof: ${proofSentence(proof, code)}`]),
  ];
  return { key, lines: around(outboxOnly), folded: around([]) };
}

/** A kill or a measurement outranks what the scope states. */
function protectionLines(
  handler: HandlerState,
  { facts, rewriteOf }: Pick<ChecklistInput, 'facts' | 'rewriteOf'>,
  isRewritable: boolean,
): readonly string[] {
  const stated = findProtection(handler, rewriteOf);
  if (stated === undefined) return [];
  if (isDisproved(facts.proofs?.get(handler))) return [`Protection: a kill has disproved the stated ${code(stated)}.`];
  const measured = measureProtection(facts).byHandler.get(handler);
  if (measured !== undefined) {
    const verdict = lowerToMeasured(stated, measured) === stated ? 'Its scope states' : 'That contradicts the stated';
    return [`Protection: ${text(describeMeasured(measured))}. ${verdict} ${code(stated)}.`];
  }
  const sender = isProtected(handler, facts) ? 'recovery' : 'relay';
  const messages = handler.findings.map((each) => recordMessage(each, each.protection ?? stated, sender));
  const better = describeOtherProtections({ protection: stated, messages }, code);
  const limit = stated === 'gap' && isRewritable && better.length === 0 ? ` With that gap, it is ${OUTAGE_ONLY}.` : '';
  const [cause] = handler.findings
    .filter((each) => (each.protection ?? rewriteOf(each).protection) === stated)
    .flatMap((each) => rewriteOf(each).causes ?? []);
  const why = cause === undefined ? '' : ` ${text(formatCause(cause))}`;
  return [[`Protection: ${code(stated)}, ${CRASH_LEAVES[stated]}.${why}${limit}`, ...better].join(' ')];
}

/** The first thing that stands against a rewrite besides the missing table, which has a line of its own. */
function verdictOf({ findings }: HandlerState, rewriteOf: (finding: Finding) => RewriteVerdict): Reason | null {
  const verdicts = findings.map(rewriteOf).filter(({ possible }) => !possible);
  return (
    verdicts.flatMap(({ reasons }) => reasons).find(({ code: id }) => id !== 'gate-not-met' && id !== 'no-outbox') ??
    null
  );
}

/** What the rewrite asks before it changes a handler, each question once. */
function questionsOf({ findings }: HandlerState, rewriteOf: (finding: Finding) => RewriteVerdict): readonly Question[] {
  const asked = findings.flatMap((finding) => rewriteOf(finding).questions ?? []);
  return [...new Map(asked.map((question) => [question.id, question])).values()];
}

function questionLine({ id, text: wording, choices }: Question): string {
  const answers = choices.map(({ value }) => code(`--answer ${shellWord(`${id}=${value}`)}`));
  return `  ${text(wording)} Add ${answers.join(' or ')}.`;
}

interface Outlook {
  readonly verdict: Reason | null;
  readonly questions?: readonly Question[];
  readonly gates: readonly Gate[];
  readonly isLater?: boolean;
  readonly flags?: string;
}

function rewriteLines(
  handler: HandlerState,
  stage: 'dual-publish' | 'outbox-only',
  { verdict, questions = [], gates, isLater = false, flags = '' }: Outlook,
): readonly Line[] {
  const order = ['legacy', 'dual-publish', 'outbox-only'];
  const done = order.indexOf(handler.stage) >= order.indexOf(stage);
  if (isLater) return [{ text: `${stage}: the command appears here once dual-publish is done`, done }];
  const how =
    verdict === null || done
      ? command(`rewrite ${shellWord(handler.subject)} --to ${stage} --commit${flags}`)
      : noRewrite;
  const when = questions.length === 0 ? '' : `, once you have answered ${count(questions.length, 'question')}`;
  return [
    { text: `${stage}: ${how}${when}`, done },
    ...questions.map(questionLine),
    ...(verdict === null || done ? [] : [`  ${text(verdict.message)} (${verdict.code})`]),
    ...(done ? [] : gateLine(gates)),
  ];
}

function gateLine(gates: readonly Gate[]): readonly string[] {
  const open = gates.filter(({ reasons }) => reasons.length > 0);
  return open.length === 0 ? [] : [`  Waiting for: ${open.map(({ title }) => title).join(', ')}.`];
}

function eventBlock(event: string, { facts, inboxOf }: ChecklistInput): Block {
  const publishers = facts.handlers.filter((handler) => handler.events.includes(event));
  const { all, named } = audienceOf(event, facts);
  return {
    key: `event ${plain(event)}`,
    lines: [
      `### ${code(event)}`,
      '',
      `Published by ${publishers.map(({ label }) => code(label)).join(', ')}.`,
      '',
      ...all.flatMap((subscriber) =>
        subscriber.scanFile === undefined
          ? inboxLines(subscriber, facts, { ...inboxOf(subscriber), isNamed: named.includes(subscriber) })
          : externalLines(subscriber, named.includes(subscriber)),
      ),
      { text: `subscribers outside this repository ignore duplicates ${byHand}`, done: null },
    ],
  };
}

function externalLines(subscriber: Subscriber, isNamed: boolean): readonly Line[] {
  const { name, scanFile = '', inbox, idempotent } = subscriber;
  const how =
    idempotent === undefined
      ? 'add it in that repository, then refresh the scan file'
      : `not needed: ${text(idempotent)}`;
  return [
    {
      text: `inbox of ${code(name)} in ${code(scanFile)}${isNamed ? '' : condition(subscriber)}: ${how}`,
      done: bearsCopies(subscriber),
    },
    ...(inbox
      ? [
          `  Its dropped duplicates cannot be counted from here: before outbox-only, check them with ${command('status')} there.`,
        ]
      : []),
  ];
}

/** The callback of one of several queues has the name of the function around it, so its queue tells which one is meant. */
function condition({ destination }: Subscriber): string {
  return `, if ${destination === null ? 'it' : code(destination)} receives this event (the code does not show that)`;
}

function inboxLines(
  subscriber: Subscriber,
  facts: ProjectFacts,
  { possible, reasons, isNamed }: RewriteVerdict & { readonly isNamed: boolean },
): readonly Line[] {
  const unsure = isNamed ? '' : condition(subscriber);
  const title = `inbox of ${code(subscriber.name)}${unsure}`;
  if (subscriber.unread !== undefined && subscriber.idempotent === undefined)
    return [
      { text: `${title}: by hand, because its function cannot be read`, done: false },
      `  ${text(subscriber.unread)}`,
    ];
  const done = bearsStoredCopies(subscriber, facts);
  const verdict = done || possible ? undefined : reasons.find(({ code: id }) => id !== 'no-inbox');
  // It waits for another rewrite, and can be done behind that.
  const isLater = verdict?.code === 'publish-on';
  const how =
    subscriber.idempotent !== undefined
      ? `not needed: ${text(subscriber.idempotent)}`
      : verdict === undefined || isLater
        ? command(`inbox ${shellWord(subscriberSubject(subscriber, facts.subscribers))} --commit`)
        : noRewrite;
  return [
    { text: `${title}: ${how}`, done },
    ...(subscriber.inboxJobs === undefined
      ? []
      : [`  It covers the jobs ${subscriber.inboxJobs.map(code).join(', ')}.`]),
    ...(verdict === undefined ? [] : [`  ${isLater ? 'Not yet: ' : ''}${text(verdict.message)} (${verdict.code})`]),
  ];
}

function leftOutBlocks({ handlers }: ProjectFacts): readonly Block[] {
  const items = listLeftOut(handlers).map(({ name, reason }) => `- ${code(name)}: ${text(reason)}`);
  const intro = `No step waits for these. ${command('rewrite <name> --to dual-publish')} still rewrites one.`;
  return items.length === 0 ? [] : [{ key: 'left-out', lines: ['## Left as they are', '', intro, '', ...items] }];
}

/** A mail leaves the list once the scan no longer finds it. */
function mailBlocks({ mails }: ProjectFacts): readonly Block[] {
  if (mails.length === 0) return [];
  const items = mails.map(({ handler, kind, message, file }) => ({
    text: `${code(handler)} · ${kind} · ${code(message)} · ${code(file)}`,
    done: false,
  }));
  const intro = `Change these by hand; no stage or gate waits for them. ${MAIL_ADVICE}`;
  return [{ key: 'mails', lines: ['## Notifications', '', intro, '', ...items] }];
}

function guard({ hasBaseline, notRead = null }: ChecklistInput): Block {
  return {
    key: 'guard',
    lines: [
      '## Prevent new dual writes',
      '',
      { text: `baseline: ${command('check --update-baseline --commit')}`, done: hasBaseline },
      { text: `${command('check')} runs in CI ${byHand}`, done: null },
      ...(notRead === null ? [] : ['', `This plan is incomplete. ${text(notRead)}`]),
    ],
  };
}

function gateFlags({ subscriberArgs }: ProjectFacts): string {
  return subscriberArgs.map((arg) => ` ${shellWord(arg)}`).join('');
}

function command(args: string): string {
  return code(`${invocation} ${args}`);
}

function count(number: number, one: string): string {
  return `${number} ${one}${number === 1 ? '' : 's'}`;
}

/** Text within a marker: it can't end the comment. */
function plain(value: string): string {
  return escapeControlCharacters(value.replace(/\s+/g, ' ')).replaceAll('-->', '-');
}
