import { groupBy } from '../../../core/group.js';
import type { NewFile } from '../../../core/outcome.js';
import { readCodeFile } from '../../../templates/language.js';
import { renderRouteFile, type NewRoute } from '../../../templates/route-file.js';
import { readRoutes } from '../../../templates/routes.js';
import type { PlanState, SendMode } from '../rules/plan-state.js';
import { findEvents } from './event-types.js';
import { clientOf, type RouteClient } from './route-clients.js';
import { checkSnsStructure } from './sns-structure.js';
import { describe, type PublishStep } from '../trace/trace.js';

/** An event of the scope: its route, and how today's code treats its publish. */
export interface ScopeEvent {
  readonly route: NewRoute;
  readonly mode: SendMode;
  /** Null if an earlier rewrite has written the route. */
  readonly file: NewFile | null;
}

/** Returns one event for each message type that the span publishes. */
export function planEvents(state: PlanState, modes: ReadonlyMap<PublishStep, SendMode>): readonly ScopeEvent[] {
  const { verdict } = state;
  const publishes = findEvents(state, [...modes.keys()]).flatMap(({ step, type, destinations }) => {
    checkSnsStructure(state, step);
    const [mode, client] = [modes.get(step) ?? 'awaited', clientOf(state, step)];
    return destinations.map((destination) => ({ step, mode, destination, type, client }));
  });
  for (const one of publishes) {
    const overlaps = (other: typeof one): boolean =>
      other.type === one.type ||
      other.destination === one.destination ||
      [one, other].some(({ destination }) => destination.includes('*'));
    const rival = publishes.find(
      (other) =>
        (other.type === one.type && (other.mode !== one.mode || other.step.bus.transport !== one.step.bus.transport)) ||
        (other.step.bus.transport === one.step.bus.transport &&
          overlaps(other) &&
          textOf(other.client) !== textOf(one.client)),
    );
    if (rival !== undefined && publishes.indexOf(rival) > publishes.indexOf(one))
      verdict.refuse(
        'route-conflict',
        `${describe(one.step.call)} and ${describe(rival.step.call)} cannot be told apart at run time, yet differ in their client or in how their errors are treated. Publish them in the same way.`,
      );
  }
  return [...groupBy(publishes, ({ type }) => type)].flatMap(([type, [first, ...rest]]) => {
    if (first === undefined) return [];
    const all = [...new Set([first, ...rest].map(({ destination }) => destination))];
    const words = type
      .replace(/([a-z\d])([A-Z])/g, '$1 $2')
      .toLowerCase()
      .match(/[a-z\d]+/g) ?? ['event'];
    const camel = words
      .map((word, index) => (index === 0 ? word : word.charAt(0).toUpperCase() + word.slice(1)))
      .join('');
    const route: NewRoute = {
      name: `${/^\d/.test(camel) ? 'event' : ''}${camel}Route`,
      stem: words.join('-').slice(0, 100),
      type,
      transport: first.step.bus.transport,
      destinations: all.includes('*') ? ['*'] : all,
      ...first.client,
    };
    return { route, mode: first.mode, file: fileFor(state, route) };
  });
}

function fileFor({ code, verdict }: PlanState, route: NewRoute): NewFile | null {
  const { workspace, service } = code.context;
  const file = renderRouteFile(workspace, service, route);
  const present = workspace.read(file.file);
  const has = (value: string): boolean => [`'${value}'`, `"${value}"`].some((text) => present?.includes(text));
  const isListed = readRoutes(readCodeFile(workspace, service, 'routes') ?? '')?.some(
    ({ type }) => type === route.type,
  );
  const bare = (text: string): string => text.replace(/['",\s]/g, '');
  const fits =
    has(route.type) &&
    has(route.transport) &&
    bare(present ?? '').includes(bare(textOf(route))) &&
    (route.connection !== undefined || !/^\s*connection:/m.test(present ?? '')) &&
    (has('*') || route.destinations.every(has));
  if (isListed === true || (present !== null && !fits))
    verdict.refuse(
      'route-conflict',
      `'${route.type}' has another route already, in ${isListed === true ? "'routes.ts'" : `'${file.file}'`}. Give this event a name of its own with '--event <name>'.`,
    );
  if (present === null && route.destinations.includes('*'))
    verdict.notes.add(
      `${file.file}: the destination is computed at run time, so the route allows any. Narrow 'destinations' if you can.`,
    );
  return present === null ? file : null;
}

function textOf({ client, findClient, connection }: RouteClient): string {
  return (client ?? findClient)?.text ?? (connection === undefined ? '' : `connection: '${connection}'`);
}
