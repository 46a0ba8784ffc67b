import { platformOf } from '../adapters/orms.js';
import type { ServiceConfig } from '../core/config.js';
import type { StoredEvent } from '../core/finding.js';
import { invocation, shellWord } from '../core/invocation.js';
import { isInWhitelist, readRouteFiles } from '../outbox-code/node/captured-routes.js';
import { codeFile, findCodeFile } from '../outbox-code/common/language.js';
import { readRoutedTypes, readRoutes } from '../outbox-code/node/routes.js';
import { readServiceRecovery } from '../set-up/relay/service-recovery.js';
import { serviceOf } from '../workspace/services.js';
import type { Workspace } from '../workspace/workspace.js';
import { findMissingSymfonyRoutes } from './symfony-routes.js';

/** A stored event that the relay may be unable to publish. */
export interface MissingRoute extends StoredEvent {
  /** False if the type is computed, or a rewrite has left its route `unresolved` for the user to fill in. */
  readonly isCertain: boolean;
  readonly message: string;
  /** Set if the route has a file, and only the relay's whitelist lacks it. */
  readonly routeFile?: string;
}

/** Returns the events that a service stores without a route. None if its routes are computed. */
export function findMissingRoutes(
  workspace: Workspace,
  service: ServiceConfig,
  { stored, services }: { readonly stored: readonly StoredEvent[]; readonly services: readonly ServiceConfig[] },
): readonly MissingRoute[] {
  const own = stored.filter(({ callers: [entry] }) => serviceOf(services, entry?.file ?? '')?.name === service.name);
  if (own.length === 0) return [];
  if (platformOf(service) === 'symfony') return findMissingSymfonyRoutes(workspace, service, own);
  const file = codeFile(workspace, service, 'routes');
  const routeFiles = readRouteFiles(workspace, service);
  const recovery = readServiceRecovery(workspace, service);
  const hasRelay = recovery?.relay !== 'inside' && findCodeFile(workspace, service, 'relay/publishers') !== null;
  const text = workspace.read(file);
  const routed = text === null ? [] : readRoutedTypes(text);
  const unresolved = (readRoutes(text ?? '') ?? []).filter(({ transport }) => transport === 'unresolved');
  return own.flatMap((event): MissingRoute[] => {
    const place = `${event.file}:${event.line}`;
    if (event.type === null) {
      const message = `The type of the event stored at ${place} is computed, so it may have no route in '${file}'. Store each type with a literal name.`;
      return routed === null ? [] : [{ ...event, isCertain: false, message }];
    }
    if (recovery?.relay === 'inside' && recovery.unrecoveredTypes.includes(event.type)) {
      const message = `'${event.type}' is stored at ${place}, and the relay inside the service cannot send it. Run '${invocation} relay --service ${shellWord(service.name)} --write' for a relay process.`;
      return [{ ...event, isCertain: true, message }];
    }
    const captured = routeFiles.find(({ type }) => type === event.type);
    if (captured !== undefined) {
      const message = `'${event.type}' is stored at ${place}, and its route '${captured.file}' is not in the relay's whitelist, so the relay never publishes it. Run '${invocation} relay --service ${shellWord(service.name)} --write'.`;
      return !hasRelay || isInWhitelist(workspace, service, captured)
        ? []
        : [{ ...event, isCertain: true, message, routeFile: captured.file }];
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
