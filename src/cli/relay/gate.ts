import { bearsCopies, type Subscriber } from '../../core/finding.js';
import type { Reason } from '../../core/outcome.js';
import { describeSubscriber, inboxRemedy } from '../../plan/gates.js';
import { toMissingIdReason, type MissingId } from '../../plan/missing-ids.js';
import { isSubscription } from '../../plan/subscriptions.js';
import type { RouteEntry } from '../../generate/code/routes.js';

/**
 * What stands against a relay: it delivers each event a second time next to the legacy publish, so every subscriber of
 * the recorded events needs its inbox first.
 */
export function relayGate(
  routes: readonly RouteEntry[],
  subscribers: readonly Subscriber[],
  missingIds: readonly MissingId[] = [],
): readonly Reason[] {
  if (routes.length === 0) {
    return [
      {
        code: 'no-routes',
        message:
          "routes.ts has no entry: bring a handler to dual-publish first, with 'outboxify rewrite <handler> --to dual-publish --write', or add a route by hand for each type that you store; '--transport <name>' generates the relay and the types for such routes.",
      },
    ];
  }
  const unresolved = routes
    .filter((route) => route.transport === 'unresolved')
    .map((route): Reason => {
      return {
        code: 'unresolved-route',
        message: `The route of '${route.type}' is not resolved: enter the destination of the legacy publish in routes.ts.`,
      };
    });
  const unguarded = subscribers.flatMap((subscriber) => {
    const matching = bearsCopies(subscriber) ? [] : routes.filter((route) => isSubscribed(subscriber, route));
    return matching.length === 0 ? [] : [withoutInbox(subscriber, subscribers, matching)];
  });
  const idless = missingIds.filter(
    ({ isStored, subscriber }) => isStored && routes.some((route) => isSubscribed(subscriber, route)),
  );
  return [...unresolved, ...unguarded, ...idless.map(toMissingIdReason)];
}

/** `whitelist` is the routes that the subscriber may get, or what the message calls the list of the relay's events. */
export function withoutInbox(
  subscriber: Subscriber,
  all: readonly Subscriber[],
  whitelist: string | readonly RouteEntry[],
): Reason {
  const events = typeof whitelist === 'string' ? `an event in ${whitelist}` : describeRoutes(whitelist);
  const canNarrow = typeof whitelist !== 'string' && subscriber.destination !== null && whitelist.every(hasWildcard);
  const narrow = canNarrow
    ? ` If no such message goes to '${subscriber.destination}', narrow 'destinations' of the route instead.`
    : '';
  const what =
    subscriber.destination === null
      ? `and the code does not show what it subscribes to, so it may match ${events}`
      : `and subscribes to '${subscriber.destination}', which matches ${events}`;
  const [beside] = /^\.\.(?:\/\.\.)*/.exec(subscriber.file) ?? [];
  return {
    code: 'subscriber-without-inbox',
    message: `${describeSubscriber(subscriber)} has no inbox, ${what}: ${inboxRemedy(subscriber, all, beside)}.${narrow} If duplicates are harmless to it, override this with '--force <why>'.`,
  };
}

const namedRoutes = 3;

function describeRoutes(routes: readonly RouteEntry[]): string {
  const named = routes.slice(0, namedRoutes).map((route) => {
    const allowed = route.captured?.destinations.map((destination) => `'${destination}'`).join(', ') ?? '';
    return `'${route.type}' (${route.captured?.file ?? 'routes.ts'}${hasWildcard(route) ? `, which allows ${allowed}` : ''})`;
  });
  const more = routes.length > namedRoutes ? ` and ${routes.length - namedRoutes} more` : '';
  return `the ${routes.length === 1 ? 'route' : 'routes'} ${named.join(', ')}${more}`;
}

function hasWildcard({ captured }: RouteEntry): boolean {
  return captured?.destinations.some((pattern) => pattern.includes('*')) === true;
}

/** Their subscribers name a queue, and which exchange feeds it is not in the code that consumes. */
const queueBuses: readonly string[] = ['amqplib', 'amqp-connection-manager'];

/** A subscriber that does not tell its destination may be one of the event's. */
function isSubscribed(subscriber: Subscriber, route: RouteEntry): boolean {
  if (subscriber.destination === null) return true;
  if (route.address === 'routing-key' && queueBuses.includes(subscriber.bus)) return true;
  const { destination } = subscriber;
  // A captured message brings its own routing key, so any queue of RabbitMQ may get it.
  if (route.captured !== undefined && route.transport === 'amqp' && /amqp|rabbit/.test(subscriber.bus)) return true;
  const allowed = route.captured?.destinations ?? [];
  if (allowed.some((pattern) => mayOverlap(pattern, destination))) return true;
  return [route.destination, route.type, ...allowed].some((name) => name !== null && isSubscription(destination, name));
}

/** Whether a route's destination with `*` and a subscription, which may have wildcards too, can mean the same name. */
function mayOverlap(pattern: string, subscription: string): boolean {
  if (!pattern.includes('*')) return false;
  const [[allowed = ''], [subscribed = '']] = [pattern.split('*'), subscription.split(/[*#>+]/)];
  return subscribed.startsWith(allowed) || (subscribed !== subscription && allowed.startsWith(subscribed));
}
