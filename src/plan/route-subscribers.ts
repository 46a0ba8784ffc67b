// Who may get the relay's copy of a message. The gates of `status`, the cut-over and `relay` all go by this rule.
import { platformOf } from '../adapters/orms.js';
import type { ServiceConfig } from '../core/config.js';
import { bearsCopies, type Subscriber } from '../core/finding.js';
import { mergeJobs, takesJobs, type JobNames } from '../core/jobs.js';
import type { ScanResult } from '../core/report.js';
import { shortName } from '../ir/php.js';
import { readRouteFiles, toRouteEntry } from '../outbox-code/node/captured-routes.js';
import { readCodeFile } from '../outbox-code/common/language.js';
import { readRoutes, type RouteEntry } from '../outbox-code/node/routes.js';
import { readSymfonyRoutes } from '../outbox-code/symfony/whitelist.js';
import type { Workspace } from '../workspace/workspace.js';
import { isSubscription, queueBuses } from './subscriptions.js';
import { supertypes } from './symfony-routes.js';
import { markStoredCalls } from './stored-call-routes.js';

/** Returns the routes of a service in either language. */
export function readServiceRoutes(workspace: Workspace, service: ServiceConfig): readonly RouteEntry[] {
  if (platformOf(service) === 'symfony')
    return readSymfonyRoutes(workspace, service)
      .filter(({ kind }) => kind === 'message')
      .map(({ type }) => ({ type, transport: 'messenger', destination: shortName(type), address: null }));
  return [
    ...(readRoutes(readCodeFile(workspace, service, 'routes') ?? '') ?? []),
    ...readRouteFiles(workspace, service).map(toRouteEntry),
  ];
}

/** Adds to each route the names of the jobs that the code stores under it. */
export function withJobNames(routes: readonly RouteEntry[], { stored = [] }: ScanResult): readonly RouteEntry[] {
  return routes.map((route) => ({
    ...route,
    ...mergeJobs(stored.filter(({ type }) => type === null || type === route.type)),
  }));
}

/** Returns the routes of a service with the job names or classes that the code stores under each. */
export function readStoredRoutes(
  workspace: Workspace,
  service: ServiceConfig,
  result: ScanResult,
): readonly RouteEntry[] {
  const routes = withJobNames(readServiceRoutes(workspace, service), result);
  if (platformOf(service) === 'node') return markStoredCalls(workspace, routes);
  const stored = [...new Set((result.stored ?? []).flatMap(({ type }) => type ?? []))];
  const parents = new Map(stored.map((name) => [name, supertypes(workspace, service, name)]));
  return routes.map((route) => ({
    ...route,
    classes: stored.filter((name) => parents.get(name)?.includes(shortName(route.type))),
  }));
}

/** Whether a second copy of these messages does no harm to a subscriber, whose inbox may cover only some job names. */
export function bearsCopiesOf(subscriber: Subscriber, messages: readonly JobNames[]): boolean {
  if (bearsCopies(subscriber)) return true;
  const { inboxJobs } = subscriber;
  const { jobs } = mergeJobs(messages);
  if (inboxJobs === undefined || jobs === undefined) return false;
  return jobs.every((job) => inboxJobs.includes(job) || !takesJobs(subscriber, { jobs: [job] }));
}

/** A subscriber that does not tell its destination may be one of the event's. */
export function isSubscribed(subscriber: Subscriber, route: RouteEntry): boolean {
  if (!takesJobs(subscriber, route)) return false;
  if (subscriber.destination === null) return true;
  if (route.address === 'routing-key' && queueBuses.includes(subscriber.bus)) return true;
  const { destination } = subscriber;
  // A captured message brings its own routing key, so any queue of RabbitMQ may get it.
  if (route.captured !== undefined && route.transport === 'amqp' && /amqp|rabbit/.test(subscriber.bus)) return true;
  const allowed = route.captured?.destinations ?? [];
  if (allowed.some((pattern) => mayOverlap(pattern, destination))) return true;
  return [route.destination, route.type, ...allowed, ...(route.classes ?? [])].some(
    (name) => name !== null && isSubscription(destination, name),
  );
}

/** Whether a route's destination with `*` and a subscription, which may have wildcards too, can mean the same name. */
function mayOverlap(pattern: string, subscription: string): boolean {
  if (!pattern.includes('*')) return false;
  const [[allowed = ''], [subscribed = '']] = [pattern.split('*'), subscription.split(/[*#>+]/)];
  return subscribed.startsWith(allowed) || (subscribed !== subscription && allowed.startsWith(subscribed));
}
