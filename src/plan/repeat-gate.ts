// The gate before a second copy of an event. It fails closed: a subscriber that was not found must not open it.
import type { Reason } from '../core/outcome.js';
import { isRepeated, listServiceCopies, type Copy } from './copies.js';
import type { ProjectFacts, ServiceFacts } from './facts.js';
import { describeSubscriber, inboxRemedy } from './gates.js';
import { toMissingIdReason } from './missing-ids.js';
import { gateReason } from './reasons.js';
import { bearsCopiesOf } from './route-subscribers.js';

type Audience = Pick<ProjectFacts, 'subscribers' | 'missingIds' | 'saving'>;

/** Returns why these copies may not be sent. */
export function repeatGate(copies: readonly Copy[], audience: Audience): readonly Reason[] {
  return [...findUnknownSubscribers(copies), ...findMissingInboxes(copies, audience)];
}

export function findUnknownSubscribers(copies: readonly Copy[]): readonly Reason[] {
  return copies
    .filter(({ subscribers }) => subscribers.length === 0)
    .map(({ name }) =>
      gateReason(
        'no-known-subscriber',
        `No subscriber of '${name}' was found, so nothing shows that a second copy is skipped. If it is in another repository, pass that one's 'scan --format json' with '--subscribers <file>'.`,
      ),
    );
}

export function findMissingInboxes(
  copies: readonly Copy[],
  { subscribers, missingIds, saving }: Audience,
): readonly Reason[] {
  const reached = [...new Set(copies.flatMap((copy) => copy.subscribers))];
  const open = reached.flatMap((subscriber) => {
    const names = copies
      .filter((copy) => copy.subscribers.includes(subscriber) && !bearsCopiesOf(subscriber, [copy.route]))
      .map(({ name }) => `'${name}'`);
    if (names.length === 0) return [];
    const [beside] = /^\.\.(?:\/\.\.)*/.exec(subscriber.file) ?? [];
    const remedy = inboxRemedy(subscriber, subscribers, { beside, saving });
    const message = `${describeSubscriber(subscriber)} has no inbox for ${names.join(', ')}, which it may get twice: ${remedy}.`;
    return [gateReason('subscriber-without-inbox', message)];
  });
  const idless = missingIds.filter(({ subscriber, isStored }) => isStored && reached.includes(subscriber));
  return [...open, ...idless.map(toMissingIdReason)];
}

/** Returns the gate of the copies that a service's relay sends, or that a new one would. */
export function checkRepeated(service: ServiceFacts, facts: ProjectFacts): readonly Reason[] {
  const repeated = listServiceCopies(service, facts).filter((copy) => isRepeated(copy, service));
  return repeatGate(repeated, facts);
}
