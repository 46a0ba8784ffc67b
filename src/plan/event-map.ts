import { bearsCopies, type Subscriber } from '../core/finding.js';
import type { EventMap, MapEvent, MapNode } from '../core/overview.js';
import type { ProjectFacts } from './facts.js';
import { eventOf, goesToExchange, type HandlerState } from './handlers.js';
import { distinctEvents } from './named-events.js';
import { isNamed, subscribersOf } from './subscriptions.js';

const eventsPerHandler = 3;
const subscribersPerEvent = 3;

/** The subscribers of an event, here and in other repositories. `named`: the code shows that they receive it; the rest may. */
export function audienceOf(
  event: string,
  facts: ProjectFacts,
  job: string | null = null,
): { readonly all: readonly Subscriber[]; readonly named: readonly Subscriber[] } {
  const findings = facts.handlers.flatMap((handler) => handler.findings).filter((each) => eventOf(each) === event);
  const names = [event, ...findings.map(({ publish }) => publish.destination)];
  const reached = new Set(facts.handlers.flatMap((each) => (each.events.includes(event) ? each.subscribers : [])));
  const known = [...facts.subscribers, ...facts.externalSubscribers].filter((each) => reached.has(each));
  const all = subscribersOf(
    { names, goesToExchange: findings.some(goesToExchange), jobs: job === null ? undefined : [job] },
    known,
  );
  return { all, named: all.filter((subscriber) => isNamed(names, subscriber)) };
}

/** Returns the map of the handlers with the highest priority: at most `limit` handlers and `limit` events. */
export function eventMapOf(facts: ProjectFacts, limit: number): EventMap {
  const { handlers } = facts;
  const isDone = ({ stage }: HandlerState): number => Number(stage === 'outbox-only');
  const chosen = [...handlers].sort((a, b) => isDone(a) - isDone(b)).slice(0, limit);
  const events = distinctEvents(chosen.flatMap((handler) => handler.namedEvents.slice(0, eventsPerHandler))).slice(
    0,
    limit,
  );
  const ids = new Map<Subscriber, string>();
  const idOf = (subscriber: Subscriber): string => ids.getOrInsertComputed(subscriber, () => `s${ids.size}`);
  const mapped = events.map(({ event, job, label }, index): MapEvent => ({
    node: { id: `e${index}`, label, detail: '', state: 'event' },
    publishers: chosen.flatMap((handler, at) =>
      handler.namedEvents.some((each) => each.label === label) ? handlerNode(handler, at) : [],
    ),
    subscribers: subscriberNodes(audienceOf(event, facts, job), { idOf, groupId: `g${index}` }),
  }));
  const drawn = new Set(mapped.flatMap(({ publishers }) => publishers.map(({ id }) => id))).size;
  const allEvents = distinctEvents(handlers.flatMap((handler) => handler.namedEvents)).length;
  const isComplete = drawn === handlers.length && events.length === allEvents;
  return {
    events: mapped,
    omitted: isComplete
      ? null
      : `The map shows ${drawn} of ${handlers.length} handlers and ${events.length} of ${allEvents} events, highest priority first.`,
  };
}

function handlerNode({ name, stage, kind }: HandlerState, index: number): MapNode {
  const state = ({ legacy: 'risk', 'dual-publish': 'partial', 'outbox-only': 'done' } as const)[stage];
  return { id: `p${index}`, label: name, detail: stage === 'legacy' ? (kind ?? stage) : stage, state };
}

function subscriberNodes(
  { all, named }: ReturnType<typeof audienceOf>,
  { idOf, groupId }: { readonly idOf: (subscriber: Subscriber) => string; readonly groupId: string },
): readonly MapNode[] {
  const shown = [...named]
    .sort((a, b) => Number(bearsCopies(a)) - Number(bearsCopies(b)))
    .slice(0, subscribersPerEvent);
  const nodes = shown.map((subscriber) => subscriberNode(subscriber, idOf(subscriber)));
  const rest = all.filter((subscriber) => !shown.includes(subscriber));
  if (rest.length === 0) return nodes;
  const words = [
    rest.length,
    ...(shown.length > 0 ? ['more'] : []),
    ...(all.length > named.length ? ['possible'] : []),
    rest.length === 1 ? 'subscriber' : 'subscribers',
  ];
  const detail = `${rest.filter((subscriber) => !bearsCopies(subscriber)).length} without an inbox`;
  return [...nodes, { id: groupId, label: words.join(' '), detail, state: 'group' }];
}

function subscriberNode(subscriber: Subscriber, id: string): MapNode {
  const { name, inbox, scanFile } = subscriber;
  const isReady = bearsCopies(subscriber);
  const state = inbox ? 'inbox' : isReady ? 'idempotent' : 'no inbox';
  const detail = scanFile === undefined ? state : `${state}, external`;
  return { id, label: name, detail, state: isReady ? 'done' : 'partial' };
}
