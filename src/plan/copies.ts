// The second copies that a relay can send, one for each route and job name, and who would get them.
import type { Subscriber } from '../core/finding.js';
import { takesJobs } from '../core/jobs.js';
import { shortName } from '../ir/php.js';
import type { RouteEntry } from '../outbox-code/node/routes.js';
import type { ProjectFacts, ServiceFacts } from './facts.js';
import type { HandlerState } from './handlers.js';
import { isSubscribed } from './route-subscribers.js';

export interface Copy {
  /** As the service's settings list it. */
  readonly entry: string;
  /** As `--repeat` takes it. */
  readonly name: string;
  /** With only this job name, if the code tells the names. */
  readonly route: RouteEntry;
  /** Those that store it and also publish it directly. */
  readonly handlers: readonly HandlerState[];
  /** All that may get it. */
  readonly subscribers: readonly Subscriber[];
}

export function listCopies(
  { routes, handlers }: Pick<ServiceFacts, 'routes' | 'handlers'>,
  subscribers: readonly Subscriber[],
): readonly Copy[] {
  // The scan can link a subscriber to a handler by a name that no route has.
  const unrouted = subscribers.filter((subscriber) => !routes.some((route) => isSubscribed(subscriber, route)));
  return routes.flatMap(splitByJob).map((route) => {
    const entry = [route.type, ...(route.jobs ?? [])].join('#');
    const publishers = handlers.filter((handler) => publishes(handler, route));
    const isLinked = (subscriber: Subscriber): boolean =>
      unrouted.includes(subscriber) && publishers.some((handler) => handler.subscribers.includes(subscriber));
    return {
      entry,
      name: route.transport === 'messenger' ? shortName(entry) : entry,
      route,
      handlers: publishers,
      subscribers: subscribers
        .filter((each) => takesJobs(each, route) && !isOnOtherBroker(each, route))
        .filter((each) => isSubscribed(each, route) || isBehindTopic(each, route) || isLinked(each)),
    };
  });
}

/** Returns the copies of the events that a service has at dual-publish. */
export function listServiceCopies(service: ServiceFacts, facts: ProjectFacts): readonly Copy[] {
  const copies = listCopies(service, [...facts.subscribers, ...facts.externalSubscribers]);
  return copies.filter(({ handlers }) => handlers.length > 0);
}

export function canRepeat({ route }: Copy): boolean {
  return route.isStoredCall !== true;
}

/** Whether the service's relay sends this copy, or a new one would. */
export function isRepeated(
  { entry, route }: Copy,
  { repeat, recovery }: Pick<ServiceFacts, 'repeat' | 'recovery'>,
): boolean {
  // Such a relay does not wait for the direct publish, so it can still run a stored call a second time.
  if (repeat === 'all') return true;
  if (route.isStoredCall === true) return false;
  if (recovery?.unrecoveredTypes.includes(route.type) === true) return recovery.relay !== 'inside';
  // A job whose name is computed may have one of the listed names.
  if (route.jobs === undefined && repeat.some((each) => each.startsWith(`${route.type}#`))) return true;
  return repeat.includes(entry) || repeat.includes(route.type);
}

/** A route of a plain `store` passes the gate without a known subscriber. */
export function needsKnownSubscriber({ route, handlers }: Copy): boolean {
  const isExplicit = route.captured === undefined && route.transport !== 'messenger';
  return handlers.length > 0 && !isExplicit;
}

function splitByJob(route: RouteEntry): readonly RouteEntry[] {
  // The job names of a scope are also listed on its routes to other brokers.
  const jobs = route.transport?.startsWith('bull') === true ? route.jobs : undefined;
  return jobs?.map((job) => ({ ...route, jobs: [job] })) ?? [{ ...route, jobs: undefined }];
}

function publishes({ storedTypes, findings }: HandlerState, route: RouteEntry): boolean {
  if (!(route.classes ?? [route.type]).some((type) => storedTypes.includes(type))) return false;
  return findings.some(({ stage, publish }) => stage === 'dual-publish' && takesJobs(publish, route));
}

/** Each matches the transports and the buses of one broker. */
const BROKERS = [
  /^bull/,
  /kafka/,
  /amqp|rabbit|rascal/,
  /^nats/,
  /^redis/,
  /sqs|sns|eventbridge/,
  /^(?:google-)?pubsub$/,
];

/** A subscriber whose destination is unknown may get any event, but only of its own broker. */
function isOnOtherBroker({ bus, destination }: Subscriber, route: RouteEntry): boolean {
  if (destination !== null && route.destination !== null) return false;
  const [subscribed, routed] = [bus, route.transport ?? ''].map((name) => BROKERS.find((each) => each.test(name)));
  return subscribed !== undefined && routed !== undefined && subscribed !== routed;
}

/** By transport: the bus whose subscribers name a queue or subscription, and not the topic that feeds it. */
const BEHIND_TOPIC: Readonly<Record<string, string>> = {
  sns: 'aws-sqs',
  eventbridge: 'aws-sqs',
  pubsub: 'google-pubsub',
};

function isBehindTopic({ bus }: Subscriber, { transport }: RouteEntry): boolean {
  return BEHIND_TOPIC[transport ?? ''] === bus;
}
