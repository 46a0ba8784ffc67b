import type { ServiceConfig } from '../core/config.js';
import type { StoredEvent } from '../core/finding.js';
import { readRoutedTypes, readRoutes } from '../templates/routes.js';
import { joinPath } from '../workspace/paths.js';
import { serviceOf } from '../workspace/services.js';
import type { Workspace } from '../workspace/workspace.js';

/** A stored event that the relay may be unable to publish. */
export interface MissingRoute extends StoredEvent {
  /** False if the type is computed, or a rewrite has left its route `unresolved` for the user to fill in. */
  readonly isCertain: boolean;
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
  if (own.length === 0) return [];
  const text = workspace.read(file);
  const routed = text === null ? [] : readRoutedTypes(text);
  const unresolved = (readRoutes(text ?? '') ?? []).filter(({ transport }) => transport === 'unresolved');
  return own.flatMap((event): MissingRoute[] => {
    const place = `${event.file}:${event.line}`;
    if (event.type === null) {
      const message = `The type of the event stored at ${place} is computed, so it may have no route in '${file}'. Store each type with a literal name.`;
      return routed === null ? [] : [{ ...event, isCertain: false, message }];
    }
    const isUnresolved = unresolved.some(({ type }) => type === event.type);
    if (!isUnresolved && (routed === null || routed.includes(event.type))) return [];
    const message = `'${event.type}' is stored at ${place} and has ${isUnresolved ? 'an unresolved' : 'no'} route in '${file}', so the relay never publishes it. Write there where the event goes.`;
    return [{ ...event, isCertain: !isUnresolved, message }];
  });
}

/** Returns one route for each place and type: several entry points can reach one `store`. */
export function distinctRoutes(routes: readonly MissingRoute[]): readonly MissingRoute[] {
  return [...new Map(routes.map((route) => [route.message, route])).values()];
}
