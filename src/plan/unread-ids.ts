/** Messages of scopes of one write whose id is beside the body, where the inbox of a subscriber does not read it. */
import type { Config } from '../core/config.js';
import { isForOutbox, usesInbox, type Subscriber } from '../core/finding.js';
import type { Place } from '../core/place.js';
import type { ScanResult } from '../core/report.js';
import { projectOf } from '../editing/project.js';
import { isPhp } from '../rewrite/engine/languages.js';
import { mayHaveIdOnlyInHeader } from '../rewrite/typescript/rules/id-place.js';
import { findHeaderObstacle, type HeaderObstacle } from '../rewrite/typescript/subscriber-rules/inbox-headers.js';
import { resolveServices } from '../workspace/services.js';
import type { Workspace } from '../workspace/workspace.js';
import { eventOf, goesToExchange } from './handlers.js';
import { subscribersOf } from './subscriptions.js';

export interface Checkout {
  readonly workspace: Workspace;
  readonly config: Config;
}

/** `elsewhere`: the subscriber is in another project, whose scan tells no more. */
export type UnreadCause = HeaderObstacle | 'php-inbox' | 'elsewhere';

interface UnreadId extends Place {
  readonly subscriber: Subscriber;
  readonly destination: string | null;
  readonly cause: UnreadCause;
}

export function findUnreadIds(
  checkout: Checkout,
  { findings }: ScanResult,
  subscribers: readonly Subscriber[],
): readonly UnreadId[] {
  // Redis pub/sub has no headers, so a subscriber of it never gets such a message.
  const guarded = subscribers.filter((each) => usesInbox(each) && each.bus !== 'redis');
  if (guarded.length === 0) return [];
  const project = projectOf(checkout.workspace);
  return findings
    .filter(
      (finding) => isForOutbox(finding) && !isPhp(finding.handler.file) && mayHaveIdOnlyInHeader(project, finding),
    )
    .flatMap((finding) => {
      const { destination, path, jobs } = finding.publish;
      const { file, line } = path[0] ?? finding.publish;
      const names = [destination, eventOf(finding)];
      return subscribersOf({ names, jobs, goesToExchange: goesToExchange(finding) }, guarded).flatMap((subscriber) => {
        const cause = findCause(checkout, subscriber);
        return cause === null ? [] : [{ subscriber, file, line, destination, cause }];
      });
    });
}

/** Returns the subscribers with `readsHeaders`, for a project that has only this list of them. */
export function withHeaderReading(checkout: Checkout, subscribers: readonly Subscriber[]): readonly Subscriber[] {
  return subscribers.map((each) =>
    usesInbox(each) && !isPhp(each.file) ? { ...each, readsHeaders: findCause(checkout, each) === null } : each,
  );
}

function findCause({ workspace, config }: Checkout, subscriber: Subscriber): UnreadCause | null {
  if (isPhp(subscriber.file)) return 'php-inbox';
  if (subscriber.readsHeaders !== undefined) return subscriber.readsHeaders ? null : 'elsewhere';
  return findHeaderObstacle(workspace, resolveServices(workspace, config), subscriber);
}
