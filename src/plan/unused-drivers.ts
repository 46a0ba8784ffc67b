// Finds the routes of a driver that an installation does not use. No trial can ever send a row of theirs.
import type { OutboxFigures } from '../ops/figures.js';
import type { RouteEntry } from '../outbox-code/node/routes.js';
import { hasRelayed, listRecordedTypes, serviceFacts, type ProjectFacts } from './facts.js';
import type { HandlerState } from './handlers.js';

/** Returns the types of which the figures show a row. Empty if no row has a note, since most sent rows then go unseen. */
export function listStoredTypes({ commits, types, relayedTypes }: OutboxFigures): readonly string[] {
  if (commits === undefined) return [];
  return [...new Set([...[...commits, ...types].map(({ type }) => type), ...relayedTypes])].sort();
}

/**
 * Each publish of the handler has to lead to all of its buses. If the relay has sent through one transport while the
 * service has stored nothing for another, they are alternatives.
 */
export function findUnusedRoutes(
  { service, storedTypes = [], findings = [] }: Pick<HandlerState, 'service'> & Partial<HandlerState>,
  facts: ProjectFacts,
): readonly RouteEntry[] {
  const countBuses = (some: typeof findings): number => new Set(some.map(({ publish }) => publish.bus)).size;
  const calls = [...Map.groupBy(findings, ({ publish }) => (publish.path[0] ?? publish).span.start).values()];
  if (calls.length === 0 || calls.some((each) => countBuses(each) < countBuses(findings))) return [];
  const live = facts.figures.get(service)?.outbox;
  const stored = [...(live == null ? [] : listStoredTypes(live)), ...listRecordedTypes(facts, service, 'storedTypes')];
  if (!storedTypes.some((type) => stored.includes(type) && hasRelayed(facts, service, type))) return [];
  const routes = serviceFacts(facts, service)?.routes ?? [];
  const used = routes.filter(({ type }) => stored.includes(type)).map(({ transport }) => transport);
  return routes.filter(({ type, transport }) => storedTypes.includes(type) && !used.includes(transport));
}
