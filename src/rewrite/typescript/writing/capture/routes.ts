/**
 * Groups the publishes of a scope into routes, and gives each route a type and a file, or reuses one of an earlier
 * rewrite.
 */
import { findSpecifiers } from '../../../../core/import-specifiers.js';
import { oncePerObject } from '../../../../core/memo.js';
import { note } from '../../../../core/note.js';
import type { NewFile } from '../../../../core/outcome.js';
import { quoted, type TextStyle } from '../../../../editing/style.js';
import { readCodeFile } from '../../../../outbox-code/common/language.js';
import { routesIn } from '../../../../outbox-code/node/captured-routes.js';
import { renderRouteFile, routeStem, wordsOf, type NewRoute } from '../../../../outbox-code/node/route-file.js';
import { readRoutes } from '../../../../outbox-code/node/routes.js';
import type { Verdict } from '../../../engine/verdict.js';
import type { PublishStep } from '../../reading/code/steps.js';
import type { ScopeEvent } from '../edits/scope-edits.js';
import type { PlanState, SendMode } from '../../rules/plan-state.js';
import { ANY_STRING } from '../../reading/values/constants.js';
import { eventsOf } from './event-types.js';
import { clientOf, type RouteClient } from './route-clients.js';
import { checkSnsStructure } from './sns-structure.js';

/** A route, and the publishes whose messages take it. */
export type RoutedPublishes = Omit<ScopeEvent, 'mode'>;

/** What a route says, before it has a variable name and a file. */
type Address = Omit<NewRoute, 'name' | 'stem'>;

const routesByScope = new WeakMap<PlanState['steps'], readonly RoutedPublishes[]>();
/** The new route files of one rewrite, which can have several scopes. */
const plannedFiles = oncePerObject<Verdict, Map<string, string>>(() => new Map());

/** Returns one event for each route of the region. `separateModes` has given the publishes of a route one mode. */
export function planEvents(state: PlanState, modes: ReadonlyMap<PublishStep, SendMode>): readonly ScopeEvent[] {
  return planRoutes(state, [...modes.keys()]).map((routed) => ({
    ...routed,
    mode: (routed.steps[0] && modes.get(routed.steps[0])) ?? 'awaited',
  }));
}

/** Returns one route for each event name, transport and client of a scope's publishes. */
export function planRoutes(state: PlanState, steps: readonly PublishStep[]): readonly RoutedPublishes[] {
  return routesByScope.getOrInsertComputed(state.steps, () => {
    const events = steps.flatMap((step) => {
      checkSnsStructure(state, step);
      const client = clientOf(state, step);
      return eventsOf(state, step).map((event) => ({ ...event, client, transport: step.bus.transport }));
    });
    const groups = Map.groupBy(events, ({ type, transport, client }) =>
      JSON.stringify([type, transport, toClientKey(client)]),
    );
    const taken = new Set<string>();
    return [...groups.values()].flatMap((group) => {
      const [first] = group;
      if (first === undefined) return [];
      const all = [...new Set(group.flatMap(({ destinations }) => destinations))];
      const { type, transport, client } = first;
      const destinations = all.includes(ANY_STRING) ? [ANY_STRING] : all;
      const placed = placeRoute(state, { type, transport, destinations, ...client }, taken);
      taken.add(placed.route.name);
      return { ...placed, steps: group.map(({ step }) => step) };
    });
  });
}

/** Whether a message could take either route, although they lead to different clients. */
export function areRivals(one: NewRoute, other: NewRoute): boolean {
  const startOf = (pattern: string): string => pattern.split('*')[0] ?? '';
  const covers = (pattern: string, name: string): boolean =>
    pattern === name || (pattern.includes('*') && startOf(name).startsWith(startOf(pattern)));
  return (
    one.transport === other.transport &&
    toClientKey(one) !== toClientKey(other) &&
    one.destinations.some((first) =>
      other.destinations.some((second) => covers(first, second) || covers(second, first)),
    )
  );
}

/**
 * Names a route and returns its new file, or `file: null` if an existing one serves. Each type has one route, so where
 * the event's name is taken, the type gets a suffix. Messages do not show that suffix.
 */
function placeRoute(
  { code, verdict }: PlanState,
  address: Address,
  taken: ReadonlySet<string>,
): Pick<ScopeEvent, 'route' | 'file'> {
  const { workspace, service, event } = code.context;
  // The routes in the table of `routes.ts`, whose types are taken too.
  const listed = readRoutes(readCodeFile(workspace, service, 'routes') ?? '') ?? [];
  for (let attempt = 0; ; attempt += 1) {
    const route = toRoute(address, renderSuffix(address, attempt));
    const file = renderRouteFile(workspace, service, route);
    const present = plannedFiles(verdict).get(file.file) ?? workspace.read(file.file);
    const isListed = listed.some(({ type }) => type === route.type);
    if (taken.has(route.name)) continue;
    if (isListed || (present !== null && !canReuseFile(route, file, present))) {
      const place = isListed ? 'routes.ts' : file.file;
      if (route.type === event)
        verdict.refuse(
          'route-conflict',
          `'${event}' has another route already, in '${place}'. Give '--event' another name.`,
        );
      continue;
    }
    if (attempt > 0)
      verdict.notes.addAbout(
        `'${route.type}'`,
        (types) =>
          `Where an event's name has another route, its rows get a longer type: ${types}. The messages keep their names.`,
      );
    if (present !== null) return { route, file: null };
    if (route.destinations.includes(ANY_STRING))
      verdict.notes.addAbout(file.file, (files) =>
        note('task', `${files}: the route allows any destination. Narrow 'destinations' if you can.`),
      );
    plannedFiles(verdict).set(file.file, file.content);
    return { route, file };
  }
}

/** Returns no suffix at first, then one such as `.kafka`, then `.kafka-2`. */
function renderSuffix(address: Address, attempt: number): string {
  if (attempt === 0) return '';
  if (attempt === 1) return `.${qualifierOf(address)}`;
  return `.${qualifierOf(address)}-${attempt}`;
}

/** Returns the suffix that tells a route from its namesake: from its client, connection, destination or transport. */
function qualifierOf({ type, transport, destinations, client, connection }: Address): string {
  const names = [client?.text, connection, ...destinations.filter((each) => each !== type), transport];
  return (
    names
      .map((name) =>
        wordsOf(name ?? '')
          .slice(-3)
          .join('-')
          .slice(0, 30),
      )
      .find((name) => name !== '') ?? transport
  );
}

function toRoute(address: Address, suffix: string): NewRoute {
  const typeWords = wordsOf(address.type.slice(0, 255));
  const base = typeWords.length === 0 ? ['event'] : typeWords;
  const camel = [...base, ...wordsOf(suffix)]
    .map((word, index) => (index === 0 ? word : word.charAt(0).toUpperCase() + word.slice(1)))
    .join('');
  return {
    ...address,
    name: /^\d/.test(camel) ? `event${camel}Route` : `${camel}Route`,
    stem: [routeStem(address.type), ...wordsOf(suffix)].join('-'),
    type: `${address.type.slice(0, 255 - suffix.length)}${suffix}`,
  };
}

/**
 * Whether `text`, the present content of a route's file, already describes this route. It may have been formatted or
 * edited.
 */
function canReuseFile(route: NewRoute, { file, content }: NewFile, text: string): boolean {
  const bare = (source: string): string => source.replace(/['",;\s]/g, '');
  const present = routesIn(file, text).find(({ name }) => name === route.name);
  const client = (route.client ?? route.findClient)?.text;
  // The whole expression has to match: 'BUS' is not 'BUS_2'.
  const hasClient =
    client === undefined ||
    ['client:', 'return', '=>'].some((start) =>
      bare(text)
        .split(`${start}${bare(client)}`)
        .slice(1)
        .some((rest) => /^(?:\}|options:)/.test(rest)),
    );
  return (
    present?.type === route.type &&
    present.transport === route.transport &&
    present.connection === route.connection &&
    hasClient &&
    (route.heldClient === undefined || text.includes(route.heldClient)) &&
    findSpecifiers(content).every((specifier) => text.includes(specifier)) &&
    (present.destinations.includes(ANY_STRING) ||
      route.destinations.every((each) => present.destinations.includes(each)))
  );
}

/** Returns a key that identifies a client. It has the imports, because two files can give one name to different clients. */
const toClientKey = oncePerObject(({ client, findClient, heldClient, connection }: RouteClient): string => {
  const imports = findClient?.imports ?? (client?.import === undefined ? [] : [client.import]);
  return JSON.stringify([
    (client ?? findClient)?.text ?? heldClient,
    imports.map((each) => ('file' in each ? each.file : each.package)),
    connection,
  ]);
});

/** Returns the options `stage` and `events`, and `send` if some event's mode is not the default, `awaited`. */
export function renderEvents(events: readonly ScopeEvent[], style: TextStyle, isDecorator: boolean): readonly string[] {
  const list = `[${events.map(({ route }) => route.name).join(', ')}]`;
  const value = isDecorator ? `() => ${list}` : list;
  return [`stage: ${quoted(style, 'dual-publish')}`, `events: ${value}`, ...renderSendOption(events, style)];
}

/** Returns the option `send`, unless the code awaits every send. */
export function renderSendOption(events: readonly ScopeEvent[], style: TextStyle): readonly string[] {
  const notAwaited = events.filter(({ mode }) => mode !== 'awaited');
  const [first] = notAwaited;
  const byType = notAwaited.map(({ route, mode }) => `${quoted(style, route.type)}: ${quoted(style, mode)}`);
  const isUniform = events.every(({ mode }) => mode === first?.mode);
  if (first === undefined) return [];
  const send = isUniform ? quoted(style, first.mode) : `{ ${byType.join(', ')} }`;
  return [`send: ${send}`];
}
