import type { ServiceConfig } from '../core/config.js';
import type { StoredEvent } from '../core/finding.js';
import { readRoutedTypes, readRoutes } from '../templates/routes.js';
import { joinPath } from '../workspace/paths.js';
import { serviceOf } from '../workspace/services.js';
import type { Workspace } from '../workspace/workspace.js';

/** A stored event that the relay cannot publish. */
export interface MissingRoute extends StoredEvent {
  /** True if `routes.ts` has an entry, which a rewrite left as `unresolved`. */
  readonly isUnresolved: boolean;
  readonly message: string;
}

/** Returns the events that a service stores without a route. None if its routes are computed. */
export function findMissingRoutes(
  workspace: Workspace,
  service: ServiceConfig,
  { stored, services }: { readonly stored: readonly StoredEvent[]; readonly services: readonly ServiceConfig[] },
): readonly MissingRoute[] {
  const own = stored.filter(({ callers: [entry] }) => serviceOf(services, entry?.file ?? '')?.name === service.name);
  const file = joinPath(service.outbox, 'routes.ts');
  const text = own.length === 0 ? null : workspace.read(file);
  if (text === null) return [];
  const routed = readRoutedTypes(text);
  const unresolved = (readRoutes(text) ?? []).filter(({ transport }) => transport === 'unresolved');
  return own.flatMap((event) => {
    const isUnresolved = unresolved.some(({ type }) => type === event.type);
    if (!isUnresolved && (routed === null || routed.includes(event.type))) return [];
    const message = `'${event.type}' is stored at ${event.file}:${event.line} and has ${isUnresolved ? 'an unresolved' : 'no'} route in '${file}', so the relay never publishes it. Write there where the event goes.`;
    return [{ ...event, isUnresolved, message }];
  });
}

/** Returns one route for each place and type: several entry points can reach one `store`. */
export function distinctRoutes(routes: readonly MissingRoute[]): readonly MissingRoute[] {
  return [...new Map(routes.map((route) => [route.message, route])).values()];
}
