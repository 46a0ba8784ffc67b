import { bearsCopies, type Subscriber } from '../core/finding.js';
import { invocation, shellWord } from '../core/invocation.js';
import { jobOf, queueOf } from '../core/jobs.js';
import type { Reason } from '../core/outcome.js';
import type { Protection } from '../core/outcome.js';
import { labelOf, onePerFunction, subscriberSubject } from '../core/subject.js';
import { canRepeat, isRepeated, listServiceCopies } from './copies.js';
import { mayBeDiscarded } from './discards.js';
import { cutOverOf, hasOnlyConnector, needsCutOver, type ProjectFacts, type ServiceFacts } from './facts.js';
import { cutOver, gateFor, inboxes, outboxTable, relayStable, relaySubscribers, repeatsAll } from './gates.js';
import { eventOf, subscribersOfStored, type HandlerState } from './handlers.js';
import { isLeft, isOpen } from './left-out.js';
import { findActualProtection } from './measured.js';
import { isSecondHalfOptional, SECOND_HALF } from './recovery.js';
import { repeatGate } from './repeat-gate.js';
import { withSubscriberArgs } from './subscriber-args.js';

export type StepId =
  | 'init'
  | 'plan'
  | 'baseline'
  | 'outbox-table'
  | 'dual-publish'
  | 'inbox-table'
  | 'inbox'
  | 'cut-over'
  | 'relay'
  | 'repeat'
  | 'relay-stable'
  | 'outbox-only';

/** What a step can be done for: a service, a handler, a subscriber. */
export interface Target {
  /** As the command line names it. */
  readonly name: string;
  readonly label: string;
  /** What a menu adds to the label. */
  readonly remark?: string;
  /** Service whose database the command works on; null: none. */
  readonly database: string | null;
  /** The command, without the name of the program. */
  readonly args: readonly string[];
  /** Set for the second half, if recovery protects every rewritten handler without it. */
  readonly isOptional?: true;
}

/** Something that can be done now. */
export interface NextStep {
  readonly id: StepId;
  readonly title: string;
  readonly why: string;
  readonly targets: readonly [Target, ...Target[]];
}

export interface Progress {
  readonly facts: ProjectFacts;
  readonly hasConfig: boolean;
  readonly hasPlan: boolean;
  readonly hasBaseline: boolean;
  /** Whether this run has recorded `facts.figures`, so that recording them again is not a step. */
  readonly hasRecorded?: boolean;
  /** Whether a rewrite of the handler to its next stage is possible, as far as planning tells. */
  readonly canRewrite: (handler: HandlerState) => boolean;
  /** The same for the inbox of a subscriber. */
  readonly canInbox: (subscriber: Subscriber) => boolean;
}

/** Said where no command is next. */
export const noStep = `No automatic step is left: the rest needs a change by hand or waits for an earlier step. For both, see: ${invocation} plan`;

/** Said where the rewritten handlers wait for no relay. */
export function describeRest(facts: ProjectFacts): string {
  const { handlers, figures } = facts;
  const describe = (wanted: Protection, rest: string): readonly string[] => {
    const { length } = handlers.filter((handler) => findActualProtection(handler, facts) === wanted);
    return length === 0 ? [] : [`${length === 1 ? '1 handler has' : `${length} handlers have`} ${rest}`];
  };
  const advice = figures.size > 0 ? '' : ` '${invocation} status --db <url>' counts those runs.`;
  const limits = [
    ...describe('gap', 'a gap, in which a crash still loses the event.'),
    ...describe('conditional', `a gap only in a run whose write commits early.${advice}`),
  ];
  const later = `${SECOND_HALF} They start with a relay, which can take over all sending.`;
  if (limits.length === 0)
    return `Once deployed as their commits describe, the rewritten handlers need nothing more from outboxify. ${later}`;
  return `Recovery sends what the rewritten handlers have stored. ${limits.join(' ')} ${later}`;
}

const firstHalf: readonly StepId[] = ['init', 'plan', 'baseline', 'outbox-table', 'dual-publish'];
const secondHalf: readonly StepId[] = [
  'cut-over',
  'relay',
  'outbox-only',
  'repeat',
  'relay-stable',
  'inbox-table',
  'inbox',
];
/** The second half where a relay repeats every event. */
const inboxesFirst: readonly StepId[] = [
  'inbox-table',
  'inbox',
  'cut-over',
  'relay',
  'repeat',
  'relay-stable',
  'outbox-only',
];

/** All that can be done now, in the order of the work; the first is what comes next. None: everything is done, or waits for people. */
export function nextSteps(progress: Progress): readonly NextStep[] {
  return [...eachStep(progress)];
}

/** Returns the `Next:` line, or null if no command is next. It plans no rewrite beyond the one that it names. */
export function nextLine(progress: Progress): string | null {
  const { services } = progress.facts;
  // The first pull request adds the outbox; the plan and the baseline come after it.
  const needsFirstOutbox =
    services.every(({ outbox }) => !outbox.hasCode) &&
    services.some(({ config, handlers }) => config.orm !== null && handlers.some(isOpen));
  let isFound = false;
  const [first] = eachStep({
    ...progress,
    ...(needsFirstOutbox && { hasPlan: true, hasBaseline: true }),
    canRewrite: (handler) => !isFound && (isFound = progress.canRewrite(handler)),
    canInbox: (subscriber) => !isFound && (isFound = progress.canInbox(subscriber)),
  });
  if (first === undefined) return null;
  const [{ args, isOptional }] = first.targets;
  const title = first.title.replace(/^./, (letter) => letter.toLowerCase());
  return `Next: ${title}${isOptional ? ' (optional)' : ''}. Run: ${[invocation, ...args.map(shellWord)].join(' ')}`;
}

/** Yields the steps of `nextSteps`. The rewrites of a step are planned only when it is reached. */
export function* eachStep(progress: Progress): Generator<NextStep, undefined> {
  const { facts, hasConfig, hasPlan, hasBaseline } = progress;
  const services = byPain(facts);
  const finders: Readonly<Record<StepId, () => readonly Target[]>> = {
    init: () => (hasConfig ? [] : [whole('init')]),
    plan: () => (hasPlan ? [] : [whole('plan')]),
    baseline: () => (hasBaseline ? [] : [whole('check', '--update-baseline')]),
    'outbox-table': () =>
      services
        .filter(
          (service) =>
            service.obstacle === undefined &&
            service.handlers.some(isOpen) &&
            outboxTable(service.config.name, facts).reasons.length > 0,
        )
        .map((service) => forTable(service, 'outbox')),
    'dual-publish': () => rewritable(progress, 'legacy', 'dual-publish'),
    'inbox-table': () =>
      services
        .filter(
          (service) =>
            service.obstacle === undefined && service.subscribers.some(canUseInbox) && !service.inbox.hasCode,
        )
        .map((service) => forTable(service, 'inbox')),
    inbox: () => openSubscribers(progress),
    'cut-over': () =>
      services
        .filter((service) => isReadyForRelay(service, facts) && cutOver(service.config.name, facts).reasons.length > 0)
        .map((service) => withDatabase(service, ['ops', 'cut-over'], ['--write'])),
    relay: () =>
      services
        .filter(
          (service) =>
            isReadyForRelay(service, facts) &&
            (!needsCutOver(service) || cutOverOf(facts, service.config.name) !== null) &&
            !service.hasRelay &&
            !hasOnlyConnector(service),
        )
        .flatMap(listRelayTargets),
    repeat: () => services.flatMap((service) => listTrialTargets(service, facts)),
    'relay-stable': () =>
      services
        .filter((service) => isWatched(service, facts) && !isJustRecorded(service, progress))
        .map((service) => withDatabase(service, ['status'], ['--record'])),
    'outbox-only': () => rewritable(progress, 'dual-publish', 'outbox-only'),
  };
  const needsInboxes = services.some((service) => storesEvents(service) && repeatsAll(service));
  for (const id of [...firstHalf, ...(needsInboxes ? inboxesFirst : secondHalf)]) {
    const found = step(id, finders[id]());
    if (found === null) continue;
    const isOptional = secondHalf.includes(found.id) && isSecondHalfOptional(facts);
    yield withSubscriberArgs(isOptional ? asOptional(found) : found, facts);
  }
}

function asOptional({ targets: [first, ...rest], ...other }: NextStep): NextStep {
  const mark = (target: Target): Target => ({ ...target, isOptional: true });
  return { ...other, targets: [mark(first), ...rest.map(mark)] };
}

/** Services in the order of their most painful handler. */
function byPain({ services, handlers }: ProjectFacts): readonly ServiceFacts[] {
  const first = (service: ServiceFacts): number => handlers.findIndex((handler) => service.handlers.includes(handler));
  return [...services].sort((a, b) => (first(a) + 1 || Infinity) - (first(b) + 1 || Infinity) || 0);
}

const texts: Readonly<Record<StepId, { readonly title: string; readonly why: string }>> = {
  init: {
    title: 'Detect services, ORM, buses and databases',
    why: 'Writes outboxify.json, which you can edit.',
  },
  plan: { title: 'Write the plan', why: 'Writes OUTBOX-MIGRATION.md: an overview and a checklist for each service.' },
  baseline: { title: 'Record the baseline', why: "From then on 'outboxify check' fails only on a new dual write." },
  'outbox-table': {
    title: 'Add the outbox table',
    why: 'Writes the migration and the code that stores events. Run the migration afterwards.',
  },
  'dual-publish': {
    title: 'Rewrite to dual-publish',
    why: 'The handler stores its event in the outbox, and still publishes it directly.',
  },
  'inbox-table': {
    title: 'Add the inbox table',
    why: 'Writes the migration and the code that drops duplicates. Run the migration afterwards.',
  },
  inbox: {
    title: 'Add an inbox',
    why: 'The subscriber then skips a duplicate. It needs that before a relay repeats its events.',
  },
  'cut-over': {
    title: 'Cut over',
    why: 'Marks stored events as sent if they were already published directly; the relay delivers the others. If it repeats events, their inboxes must be live first.',
  },
  relay: {
    title: 'Generate the relay',
    why: 'The relay sends the events of handlers at outbox-only. It runs inside the service, or as a separate process.',
  },
  repeat: {
    title: 'Try both copies',
    why: 'The relay sends the event too, with the same id. That shows that it and the inboxes work. Deploy the inboxes first.',
  },
  'relay-stable': {
    title: "Record the relay's health",
    why: 'Records what the relay has sent, its lag and its failed rows, for the gate before outbox-only.',
  },
  'outbox-only': {
    title: 'Rewrite to outbox-only',
    why: 'Removes the direct publish. From then on only the relay delivers the event.',
  },
};

function step(id: StepId, targets: readonly Target[]): NextStep | null {
  const [first, ...rest] = targets;
  return first === undefined ? null : { id, ...texts[id], targets: [first, ...rest] };
}

function whole(...args: readonly string[]): Target {
  return { name: '', label: '', database: null, args };
}

function forService({ config }: ServiceFacts, args: readonly string[], flags: readonly string[]): Target {
  return {
    name: config.name,
    label: `${config.name} (${config.root})`,
    database: null,
    args: [...args, '--service', config.name, ...flags],
  };
}

/** Whether `relay --inside` is all that the service's handlers need before outbox-only. */
export function canRelayInside(service: ServiceFacts): boolean {
  return !repeatsAll(service) && service.recovery?.unrecoveredTypes.length === 0;
}

function listRelayTargets(service: ServiceFacts): readonly Target[] {
  const separate = forService(service, ['relay'], ['--write']);
  if (!canRelayInside(service)) return [separate];
  return [
    { ...forService(service, ['relay', '--inside'], ['--write']), remark: 'inside the service' },
    { ...separate, remark: 'a separate process, which can keep the order' },
  ];
}

function listTrialTargets(service: ServiceFacts, facts: ProjectFacts): readonly Target[] {
  if (!service.hasRelay) return [];
  return listServiceCopies(service, facts)
    .filter((copy) => canRepeat(copy) && !mayBeDiscarded(copy, service))
    .filter((copy) => !isRepeated(copy, service) && repeatGate([copy], facts).length === 0)
    .map(({ name }) => ({ ...forService(service, ['relay', '--repeat', name], ['--write']), remark: name }));
}

function forTable(service: ServiceFacts, role: 'outbox' | 'inbox'): Target {
  const flags = (service.migrationFlags ?? '').split(' ').filter((flag) => flag !== '');
  return forService(service, ['migration', role], [...flags, '--write']);
}

function withDatabase(service: ServiceFacts, args: readonly string[], flags: readonly string[]): Target {
  return { ...forService(service, args, flags), database: service.config.name };
}

function rewritable(
  { facts, canRewrite }: Progress,
  from: 'legacy' | 'dual-publish',
  to: 'dual-publish' | 'outbox-only',
): readonly Target[] {
  const open = facts.handlers.filter(
    (handler) =>
      handler.stage === from && !isLeft(handler) && gateFor(to, handler, facts).length === 0 && canRewrite(handler),
  );
  return open.map((handler) => handlerTarget(handler, to));
}

export function handlerTarget(handler: HandlerState, to: 'dual-publish' | 'outbox-only'): Target {
  return {
    name: handler.subject,
    label: `${handler.label} (${[handler.kind ?? handler.stage, handler.entry, ...listMessages(handler)].join(', ')})`,
    database: null,
    args: ['rewrite', handler.subject, '--to', to, '--write'],
  };
}

/** Returns its events, with the job in place of a queue that is not known. */
export function listMessages({ events, findings }: HandlerState): readonly string[] {
  const named = events.flatMap((event) => {
    const own = findings.filter((finding) => eventOf(finding) === event);
    return own.length === 0
      ? event
      : own.map(({ publish }) => (queueOf(publish) === null ? (jobOf(publish) ?? event) : event));
  });
  return [...new Set(named)];
}

function canUseInbox(subscriber: Subscriber): boolean {
  return !bearsCopies(subscriber) && subscriber.unread === undefined;
}

/** Those of stored events come first, since a trial waits for them. */
function openSubscribers({ facts, canInbox }: Progress): readonly Target[] {
  const awaited = new Set(facts.services.flatMap(storedSubscribers));
  const open = facts.services
    .filter(({ inbox }) => inbox.hasCode)
    .flatMap(({ subscribers }) => subscribers.filter(canUseInbox))
    .sort((a, b) => Number(awaited.has(b)) - Number(awaited.has(a)))
    .filter((subscriber) => canInbox(subscriber));
  return onePerFunction(open).map((subscriber) => subscriberTarget(subscriber, facts));
}

export function subscriberTarget(subscriber: Subscriber, { subscribers }: ProjectFacts): Target {
  const name = subscriberSubject(subscriber, subscribers);
  return {
    name,
    label: `${labelOf(subscriber, subscribers)} (${subscriber.destination ?? 'destination unknown'})`,
    database: null,
    args: ['inbox', name, '--write'],
  };
}

/** What the relay of a service would deliver: the subscribers of the events that are stored by now. */
export function storedSubscribers({ config, handlers }: ServiceFacts): readonly Subscriber[] {
  return subscribersOfStored(handlers, config.name);
}

function storesEvents({ handlers }: ServiceFacts): boolean {
  return handlers.some(({ stage }) => stage !== 'legacy');
}

function isReadyForRelay(service: ServiceFacts, facts: ProjectFacts): boolean {
  return (
    storesEvents(service) && inboxes({ subscribers: relaySubscribers(service, facts) }, facts).reasons.length === 0
  );
}

function isWatched(service: ServiceFacts, facts: ProjectFacts): boolean {
  const { name } = service.config;
  const waits = service.handlers.some(({ stage }) => stage === 'dual-publish');
  return (
    waits &&
    (service.hasRelay || hasOnlyConnector(service)) &&
    cutOver(name, facts).reasons.length === 0 &&
    findUnrecorded(service, facts).length > 0
  );
}

/** Returns the reasons against outbox-only that new figures could settle. A separate relay sends nothing before a trial. */
function findUnrecorded(service: ServiceFacts, facts: ProjectFacts): readonly Reason[] {
  const repeated = listServiceCopies(service, facts).filter((copy) => isRepeated(copy, service));
  const awaitsTrial = !repeatsAll(service) && service.recovery?.relay === 'process' && repeated.length === 0;
  if (awaitsTrial) return [];
  const storedTypes = repeated.map(({ route }) => route.type);
  return relayStable({ service: service.config.name, subscribers: storedSubscribers(service), storedTypes }, facts)
    .reasons;
}

function isJustRecorded({ config }: ServiceFacts, { facts, hasRecorded }: Progress): boolean {
  return hasRecorded === true && facts.figures.has(config.name);
}

/** Says why the figures that this run has recorded do not open the gate before outbox-only. */
export function unmetAfterRecording(progress: Progress): readonly string[] {
  const { facts } = progress;
  const reasons = facts.services
    .filter((service) => isJustRecorded(service, progress) && isWatched(service, facts))
    .flatMap((service) => findUnrecorded(service, facts));
  return [...new Set(reasons.map(({ message }) => message))];
}
