import { platformOf } from '../adapters/orms.js';
import { usesInbox, type Stage, type Subscriber } from '../core/finding.js';
import { invocation, shellWord, type SavingFlag } from '../core/invocation.js';
import type { Reason } from '../core/outcome.js';
import { isWithin } from '../core/place.js';
import { subscriberSubject } from '../core/subject.js';
import { hasInboxCodemod } from '../rewrite/typescript/reading/stacks/supported.js';
import {
  connectorProblem,
  consumerFigures,
  cutOverOf,
  hasFigures,
  hasOnlyConnector,
  hasRelayed,
  needsCutOver,
  outboxFigures,
  serviceFacts,
  type ProjectFacts,
  type ServiceFacts,
} from './facts.js';
import { subscribersOfStored, type HandlerState } from './handlers.js';
import { toMissingIdReason } from './missing-ids.js';
import { distinctRoutes } from './missing-routes.js';
import { unnotedAdvice } from './cut-over.js';
import { gateReason } from './reasons.js';
import { isRepeated, listServiceCopies } from './copies.js';
import { bearsCopiesOf, isSubscribed } from './route-subscribers.js';
import { toUnconfirmedReasons } from './unconfirmed-routes.js';
import { findUnusedRoutes } from './unused-drivers.js';
import type { RouteEntry } from '../outbox-code/node/routes.js';
import { missingTableCode } from '../outbox-code/node/table-code.js';
import { MISSING_OUTBOX } from '../outbox-code/common/php-layout.js';

export type GateId =
  /** The service has the outbox's code and its migration. */
  | 'outbox-table'
  /** An event is stored: a relay has something to deliver. */
  | 'stored-events'
  /** Every subscriber of the handler's events goes through its inbox. Always met where the relay repeats only on request. */
  | 'inboxes'
  /** Rows that the legacy publish has delivered are marked. */
  | 'cut-over'
  /** The relay can send the handler's routes, keeps up, and has no failed rows. */
  | 'relay-stable'
  /** Every type that the handler stores has a route. Listed only where it is not met. */
  | 'routes'
  /** The transport confirms each message. Listed only where it is not met. */
  | 'confirmed-delivery';

export interface Gate {
  readonly id: GateId;
  readonly title: string;
  /** Why it is not met; empty when it is. */
  readonly reasons: readonly Reason[];
}

/** Oldest pending row with which a relay counts as keeping up. */
export const largestLagSeconds = 60;

/** What must hold before a handler goes to a stage. */
export function gatesFor(stage: Exclude<Stage, 'legacy'>, handler: HandlerState, facts: ProjectFacts): readonly Gate[] {
  if (stage === 'dual-publish') return [outboxTable(handler.service, facts), ...inboxesBeforeRewrite(handler, facts)];
  const service = serviceFacts(facts, handler.service);
  const own = (service?.routes ?? []).filter(({ type }) => handler.storedTypes.includes(type));
  const subscribers = repeatsAll(service) ? withSubscribersOf(own, handler.subscribers, facts) : [];
  return [
    inboxes({ ...handler, subscribers }, facts),
    ...(needsCutOver(service) ? [cutOver(handler.service, facts)] : []),
    relayStable(handler, facts),
    ...routes(handler, facts),
    ...confirmedDelivery(handler, facts),
  ];
}

/** Under a relay that repeats every event, a handler's events arrive twice from its first rewrite on. */
function inboxesBeforeRewrite(handler: HandlerState, facts: ProjectFacts): readonly Gate[] {
  const service = serviceFacts(facts, handler.service);
  if (service?.hasRelay !== true || !repeatsAll(service)) return [];
  const gate = inboxes(handler, facts);
  return gate.reasons.length === 0 ? [] : [gate];
}

/** Returns everyone who may get a copy from the relay of a service. */
export function relaySubscribers(service: ServiceFacts, facts: ProjectFacts): readonly Subscriber[] {
  const { config, handlers, routes: all } = service;
  if (repeatsAll(service)) return withSubscribersOf(all, subscribersOfStored(handlers, config.name), facts);
  const repeated = listServiceCopies(service, facts).filter((copy) => isRepeated(copy, service));
  return [...new Set(repeated.flatMap(({ subscribers }) => subscribers))];
}

/** Whether the service's relay or connector, or a new relay, sends every event a second time. */
export function repeatsAll(service: ServiceFacts | null): boolean {
  return service === null || service.repeat === 'all';
}

/** Whether a second copy of any stored event does no harm to a subscriber. */
export function bearsStoredCopies(subscriber: Subscriber, { services }: ProjectFacts): boolean {
  const all = subscriber.inboxJobs === undefined ? [] : services.flatMap((service) => service.routes);
  return bearsCopiesOf(
    subscriber,
    all.filter((route) => isSubscribed(subscriber, route)),
  );
}

/** A route can allow more destinations than the scan sees in its handler. */
function withSubscribersOf(
  allowed: readonly RouteEntry[],
  known: readonly Subscriber[],
  { subscribers, externalSubscribers }: ProjectFacts,
): readonly Subscriber[] {
  const reached = [...subscribers, ...externalSubscribers].filter((subscriber) =>
    allowed.some((route) => isSubscribed(subscriber, route)),
  );
  return [...new Set([...known, ...reached])];
}

function routes({ findings }: HandlerState, facts: ProjectFacts): readonly Gate[] {
  const own = facts.services
    .flatMap(({ missingRoutes }) => missingRoutes)
    .filter(({ callers }) => callers.some((caller) => findings.some(({ handler }) => isWithin(caller, handler.span))));
  const reasons = distinctRoutes(own).map(({ message }) => gateReason('missing-route', message));
  return reasons.length === 0 ? [] : [{ id: 'routes', title: 'a route for each stored type', reasons }];
}

function confirmedDelivery({ service, events }: HandlerState, facts: ProjectFacts): readonly Gate[] {
  const reasons = toUnconfirmedReasons(serviceFacts(facts, service)?.unconfirmedRoutes ?? [], events);
  return reasons.length === 0 ? [] : [{ id: 'confirmed-delivery', title: 'a transport that confirms', reasons }];
}

/** The gate before the handler's next step; none when it has arrived. */
export function nextGates(handler: HandlerState, facts: ProjectFacts): readonly Gate[] {
  if (handler.stage === 'outbox-only') return [];
  return gatesFor(handler.stage === 'legacy' ? 'dual-publish' : 'outbox-only', handler, facts);
}

/** Why a handler may not go to a stage yet; empty when it may. */
export function gateFor(
  stage: Exclude<Stage, 'legacy'>,
  handler: HandlerState,
  facts: ProjectFacts,
): readonly Reason[] {
  return gatesFor(stage, handler, facts).flatMap(({ reasons }) => reasons);
}

/** The table exists where the event is going to be stored. */
export function outboxTable(service: string, facts: ProjectFacts): Gate {
  return { id: 'outbox-table', title: 'outbox table', reasons: outboxTableReasons(service, facts) };
}

function outboxTableReasons(service: string, facts: ProjectFacts): readonly Reason[] {
  const known = serviceFacts(facts, service);
  const command = `${invocation} migration outbox --service ${shellWord(service)}${known?.migrationFlags ?? ''} ${facts.saving ?? '--write'}`;
  if (known === null) return [gateReason('no-service', 'The handler is not in any service listed in outboxify.json.')];
  if (known.obstacle !== undefined)
    return [gateReason('no-outbox', `The outbox of '${service}' cannot be generated: ${known.obstacle}.`)];
  if (!known.outbox.hasCode)
    return [
      gateReason(
        'no-outbox',
        `${platformOf(known.config) === 'symfony' ? MISSING_OUTBOX : missingTableCode(known.config, 'outbox')}: run '${command}'.`,
      ),
    ];
  if (outboxFigures(facts, service) === null)
    return [
      gateReason(
        'outbox-not-migrated',
        `The database of '${service}' has no outbox table: run the migration '${known.outbox.migration ?? ''}'.`,
      ),
    ];
  if (known.outbox.migration === null && facts.figures.get(service) === undefined) {
    return [
      gateReason('no-outbox-migration', `No migration of '${service}' creates the outbox table: run '${command}'.`),
    ];
  }
  return [];
}

/** A copy that comes through the relay must find an inbox everywhere. */
export function inboxes(
  { subscribers, events }: Pick<HandlerState, 'subscribers'> & Partial<Pick<HandlerState, 'events'>>,
  facts: ProjectFacts,
): Gate {
  const open = subscribers.filter((subscriber) => !bearsStoredCopies(subscriber, facts));
  const idless = facts.missingIds.filter(({ subscriber, isStored }) => isStored && subscribers.includes(subscriber));
  const reasons = open.map((subscriber) =>
    gateReason(
      'subscriber-without-inbox',
      `${describeSubscriber(subscriber)} ${subscriber.destination === null ? 'may subscribe to the event' : `subscribes to '${subscriber.destination}'`} and has no inbox: ${inboxRemedy(subscriber, facts.subscribers, { saving: facts.saving })}.${blockedEvents(subscriber, events, facts)}`,
    ),
  );
  return {
    id: 'inboxes',
    title: 'inbox of every subscriber',
    reasons: [...reasons, ...idless.map(toMissingIdReason)],
  };
}

const namedEvents = 3;

/** Names the events that wait for a subscriber, unless its destination has done so. Without `events`, those of every handler count. */
function blockedEvents(
  subscriber: Subscriber,
  events: readonly string[] | undefined,
  { handlers }: ProjectFacts,
): string {
  const all = [
    ...new Set(events ?? handlers.flatMap((each) => (each.subscribers.includes(subscriber) ? each.events : []))),
  ];
  if (all.length === 0 || all.some((event) => event === subscriber.destination)) return '';
  const names = all
    .slice(0, namedEvents)
    .map((event) => `'${event}'`)
    .join(', ');
  return ` It blocks the ${all.length === 1 ? 'route' : 'routes'} of ${names}${all.length > namedEvents ? ` and ${all.length - namedEvents} more` : ''}.`;
}

/** `'Mail.onPlaced' (src/mail.ts:9)`, with the scan file if it is in another repository. */
export function describeSubscriber({ name, file, line, scanFile }: Subscriber): string {
  return `'${name}' (${file}:${line}${scanFile === undefined ? '' : `, listed in ${scanFile}`})`;
}

/** The gate cannot count the duplicates of these subscribers: their inbox is in another repository's database. */
export function uncountedNote(subscribers: readonly Subscriber[]): string | null {
  const uncounted = subscribers.filter((each) => each.scanFile !== undefined && usesInbox(each));
  if (uncounted.length === 0) return null;
  return `Dropped duplicates cannot be counted from here for ${uncounted.map(describeSubscriber).join(', ')}. Before outbox-only, check that '${invocation} status --db <url>' shows some in that repository.`;
}

/** How a subscriber gets its inbox: by a command, or by hand where no codemod is for its bus. `beside`: the folder of its service, where that is another. */
export function inboxRemedy(
  subscriber: Subscriber,
  all: readonly Subscriber[],
  { beside, saving = '--write' }: { readonly beside?: string | undefined; readonly saving?: SavingFlag | undefined },
): string {
  if (subscriber.scanFile !== undefined)
    return `add one in its repository and deploy it, then refresh '${subscriber.scanFile}' with a new scan`;
  if (subscriber.unread !== undefined)
    return `its function cannot be read (${subscriber.unread.replace(/\.$/, '')}), so subscribe with a function of this project, and give that the inbox; if duplicates do it no harm, run '${invocation} inbox ${shellWord(subscriberSubject(subscriber, all))} --idempotent <reason> ${saving}'`;
  const writes = (subscriber.unguardedWrites ?? []).map(({ file, line }) => `${file}:${line}`);
  const isPhp = subscriber.file.endsWith('.php');
  if (writes.length > 0 && isPhp) return `move its writes at ${writes.join(', ')} into the callback of 'handleOnce'`;
  if (writes.length > 0)
    return `move its writes at ${writes.join(', ')} into 'withInbox', or after 'isFirstDelivery', into the same transaction`;
  if (hasInboxCodemod(subscriber))
    return `run '${invocation} inbox ${shellWord(subscriberSubject(subscriber, all))} ${saving}${beside === undefined ? '' : ` --cwd ${shellWord(beside)}`}'`;
  if (isPhp) return "wrap its work in 'Inbox::handleOnce', by hand";
  return "await 'isFirstDelivery' of the inbox at the beginning of the transaction that does its work, by hand ('migration inbox --manual' writes that function)";
}

export function cutOver(service: string, facts: ProjectFacts): Gate {
  const known = serviceFacts(facts, service);
  // A connector starts at the end of the log, so it never delivers older rows.
  const isByConnector =
    hasOnlyConnector(known) || (known?.connectorTypes !== undefined && connectorProblem(facts, service) === null);
  const reasons =
    isByConnector || !needsCutOver(known) || cutOverOf(facts, service) !== null
      ? []
      : [
          gateReason(
            'no-cut-over',
            `No cut-over of '${service}' is recorded: run '${invocation} ops cut-over --service ${shellWord(service)} ${facts.saving ?? '--write'}'.`,
          ),
        ];
  return { id: 'cut-over', title: 'cut-over', reasons };
}

export function relayStable(
  handler: Pick<HandlerState, 'service' | 'subscribers'> &
    Partial<Pick<HandlerState, 'events' | 'storedTypes' | 'findings'>>,
  facts: ProjectFacts,
): Gate {
  const known = serviceFacts(facts, handler.service);
  if (known !== null && !repeatsAll(known)) {
    const types = handler.storedTypes ?? listServiceCopies(known, facts).map(({ route }) => route.type);
    const unused = findUnusedRoutes(handler, facts).map(({ type }) => type);
    return {
      id: 'relay-stable',
      title: 'a relay that can send it',
      reasons: checkSending(
        known,
        [...new Set(types)].filter((type) => !unused.includes(type)),
        facts,
      ),
    };
  }
  const { storedTypes = [] } = handler;
  const hasNoCopies = storedTypes.length > 0 && storedTypes.every((type) => isStoredCall(known, type));
  const ways = [
    ...(hasOnlyConnector(known) ? [] : [relayReasons(handler.service, facts)]),
    ...(known?.connectorTypes === undefined ? [] : [connectorReasons(handler.service, handler.events ?? [], facts)]),
  ];
  return {
    id: 'relay-stable',
    title: 'relay stable',
    reasons: [
      ...(ways.some(({ length }) => length === 0) ? [] : ways.flat()),
      ...(hasNoCopies ? [] : duplicateReasons(handler, facts)),
    ],
  };
}

/** A relay does not repeat a stored call, so no trial can show that it sends one. */
function isStoredCall(service: ServiceFacts | null, type: string): boolean {
  return service?.routes.some((route) => route.type === type && route.isStoredCall === true) === true;
}

/** Returns what is missing of the evidence that a relay which repeats only on request can send these types. */
function checkSending(service: ServiceFacts, types: readonly string[], facts: ProjectFacts): readonly Reason[] {
  const { config, hasRelay, recovery } = service;
  const health = relayReasons(config.name, facts).filter(({ code }) => code !== 'relay-silent');
  if (!hasRelay) return health;
  if (recovery?.relay !== 'inside') {
    const unsent = types.filter((type) => !isStoredCall(service, type) && !hasRelayed(facts, config.name, type));
    return [...unsent.map((type) => describeUnsent(service, type, facts)), ...health];
  }
  const withoutClient = recovery.unoffered
    .filter(({ type }) => types.includes(type))
    .map(({ type, client }) =>
      gateReason(
        'no-relay',
        `The relay inside '${config.name}' has no client for '${type}': where the service makes it, add recoverWith('${client}', (send) => send(client)).`,
      ),
    );
  // It sends through the client that the direct publish has been using, so figures can only speak against it.
  return [...withoutClient, ...health.filter(({ code }) => code !== 'no-figures')];
}

function describeUnsent(service: ServiceFacts, type: string, facts: ProjectFacts): Reason {
  const { name } = service.config;
  const flags = `--service ${shellWord(name)} ${facts.saving ?? '--write'}`;
  const isInTrial = listServiceCopies(service, facts).some(
    (copy) => copy.route.type === type && isRepeated(copy, service),
  );
  const remedy = isInTrial
    ? `Deploy the service and the relay, wait for that event, and run '${invocation} status --service ${shellWord(name)} --db <url> --record'.`
    : `Try it with both copies: '${invocation} relay --repeat ${shellWord(type)} ${flags}'. Or use the service's own client, which needs no trial: '${invocation} relay --inside ${flags}'.`;
  return gateReason('relay-silent', `The relay of '${name}' has not sent a row of '${type}' yet. ${remedy}`);
}

function connectorReasons(service: string, events: readonly string[], facts: ProjectFacts): readonly Reason[] {
  const types = serviceFacts(facts, service)?.connectorTypes ?? [];
  const problem = connectorProblem(facts, service);
  if (problem === undefined) return [unknownFigures(service, `the connector of '${service}'`)];
  const problems = [
    ...(problem === null ? [] : [`The connector of '${service}' does not deliver: ${problem}`]),
    ...events
      .filter((event) => !types.includes(event))
      .map(
        (event) =>
          `The connector of '${service}' does not deliver '${event}' as its route says: run '${invocation} relay --cdc debezium --service ${shellWord(service)}'.`,
      ),
  ];
  return problems.map((message) => gateReason('connector-not-delivering', message));
}

function relayReasons(service: string, facts: ProjectFacts): readonly Reason[] {
  const known = serviceFacts(facts, service);
  if (known !== null && !known.hasRelay) {
    const command = `'${invocation} relay --service ${shellWord(service)} ${facts.saving ?? '--write'}'`;
    const message =
      known.recovery === null && platformOf(known.config) === 'node'
        ? `'${known.config.outbox}/relay' is missing: run ${command}.`
        : `'${service}' has no relay, and recovery sends only unconfirmed rows: run ${command}, with '--inside' for one in the service itself.`;
    return [gateReason('no-relay', message)];
  }
  const figures = outboxFigures(facts, service);
  if (figures === undefined) return [unknownFigures(service, `the relay of '${service}'`)];
  if (figures === null) return [gateReason('outbox-not-migrated', `The database of '${service}' has no outbox table.`)];
  const { failed, oldestPendingSeconds: lag, lastSentAt } = figures;
  const origin = facts.figures.has(service)
    ? ` If it has, check that '--db' or the environment names the database of '${service}'.`
    : '';
  return [
    ...(lastSentAt === null
      ? [gateReason('relay-silent', `The relay of '${service}' has published nothing yet.${origin}`)]
      : []),
    ...(failed > 0
      ? [
          gateReason(
            'failed-rows',
            `${failed} ${failed === 1 ? 'row' : 'rows'} of '${service}' failed: '${invocation} ops failed --service ${shellWord(service)}' shows why.${known?.config.orm === 'doctrine' ? '' : " If no queue is bound for an event, the direct publish dropped it silently; to keep that behaviour, set 'options: { mandatory: false }' in its route."}`,
          ),
        ]
      : []),
    ...(lag !== null && lag > largestLagSeconds
      ? [
          gateReason(
            'relay-lag',
            `The oldest pending row of '${service}' has waited ${Math.round(lag)} s; the limit is ${largestLagSeconds} s. ${unnotedAdvice(facts, service) ?? ''}`.trim(),
          ),
        ]
      : []),
  ];
}

/** Where both paths deliver, an inbox that has dropped no duplicate has not seen the relay's messages. */
function duplicateReasons({ subscribers }: Pick<HandlerState, 'subscribers'>, facts: ProjectFacts): readonly Reason[] {
  return subscribers
    .filter((each) => usesInbox(each) && each.scanFile === undefined)
    .flatMap((subscriber): Reason[] => {
      const consumer = facts.consumers.get(subscriber) ?? subscriber.name;
      const figures = consumerFigures(facts, consumer);
      const service = facts.services.find(({ subscribers: own }) => own.includes(subscriber))?.config.name ?? '';
      if (figures === undefined)
        return [
          hasFigures(facts, service)
            ? noMessages(service, consumer)
            : unknownFigures(service, `the inbox of '${consumer}'`),
        ];
      return figures.duplicates > 0 || (figures.messages > 0 && mayDropCopies(subscriber))
        ? []
        : [
            gateReason(
              'no-duplicates',
              `The inbox of '${consumer}' has not dropped a duplicate yet, so nothing shows that the relay's messages reach it.`,
            ),
          ];
    });
}

/** Bull, JetStream and FIFO queues of SQS drop a second message with the same id, so the inbox may never see a copy. */
function mayDropCopies({ bus, destination }: Subscriber): boolean {
  return bus === 'bullmq' || bus === 'nats' || (bus === 'aws-sqs' && (destination?.endsWith('.fifo') ?? true));
}

function noMessages(service: string, consumer: string): Reason {
  return gateReason(
    'no-figures',
    `'${consumer}' had not processed a message through its inbox when the database of '${service}' was last read. Run the inbox migration, deploy the subscriber and wait for an event, then run '${invocation} status --service ${shellWord(service)} --db <url> --record' again.`,
  );
}

function unknownFigures(service: string, what: string): Reason {
  return gateReason(
    'no-figures',
    `There are no figures from the last week for ${what}: run '${invocation} status --service ${shellWord(service)} --db <url> --record'.`,
  );
}
