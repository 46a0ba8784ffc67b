/** Finds the destinations of a rewritten handler to which recovery or the relay could not send, for `check`. */
import type { ServiceConfig } from '../../core/config.js';
import { isWithin, type Place } from '../../core/place.js';
import { ts } from '../../core/typescript.js';
import { callsIn, isFunctionNode, lineOf, type FunctionNode } from '../../editing/ast.js';
import { readRouteFiles, type RouteFile } from '../../outbox-code/node/captured-routes.js';
import { readRecovery } from '../../outbox-code/node/recovery.js';
import { readWay } from '../../outbox-code/node/route-recovery.js';
import type { CodemodContext, HandlerFindings } from '../engine/codemod.js';
import { listWrittenEvents, traceAnySize } from './explicit/by-hand/written-event.js';
import { Code } from './reading/code/code.js';
import { listStoredPublishers } from './reading/code/event-syntax.js';
import { findInSources, oncePerService } from './reading/code/sources.js';
import { fileOf, isPublish, isStoredCall, type PublishStep } from './reading/code/steps.js';
import { rootFrame } from './reading/region/sync-region.js';
import { ANY_STRING, isFixedPattern } from './reading/values/constants.js';
import { findWrittenScopes, traceWrittenScope } from './scope/written-scopes.js';
import { destinationsOf, destinationsOfClient } from './writing/capture/event-types.js';

/** A destination of the publish at this place. */
export interface LostDestination extends Place {
  readonly service: ServiceConfig;
  readonly destination: string;
  readonly route: RouteFile;
  /** The name under which only the clients of other destinations are lent. Null if the route does not allow this one. */
  readonly client: string | null;
}

export function findLostDestinations(findings: HandlerFindings, context: CodemodContext): readonly LostDestination[] {
  const code = new Code(context, true);
  const [{ handler }] = findings;
  const fn = code.functionAt(handler.span);
  const types = (context.analysis.result.stored ?? [])
    .filter(({ callers }) => callers.some((caller) => isWithin(caller, handler.span)))
    .map(({ type }) => type);
  if (fn === null || types.includes(null)) return [];
  const ofHandler = routesOf(code, null).filter(({ type }) => types.includes(type));
  return listStoredPublishes(code, fn, findings).flatMap((step) => {
    const routes = ofHandler.filter(({ transport }) => transport === step.bus.transport);
    const about = { service: context.service, file: fileOf(step.call), line: lineOf(step.call) };
    return destinationsOf(code, step)
      .filter((destination) => destination !== '' && isFixedPattern(destination))
      .flatMap((destination): LostDestination[] => {
        const allowing = routes.filter(({ destinations }) => allows(destinations, destination));
        const route = allowing[0] ?? routes.find(({ type }) => type === destination) ?? routes[0];
        if (route === undefined) return [];
        // A stored call of another handler is only run here.
        const isOfOthers = (each: RouteFile): boolean =>
          each.transport === 'call' && allows(each.destinations, destination);
        if (allowing.length === 0 && isStoredCall(step) && routesOf(code, null).some(isOfOthers)) return [];
        if (allowing.length === 0) return [{ ...about, destination, route, client: null }];
        // Any other client can send to every destination.
        if (step.bus.methods[step.method] !== 'client') return [];
        const clients = allowing.map((each) => findUnfitClient(code, each, destination));
        const [client = null] = clients;
        return clients.includes(null) ? [] : [{ ...about, destination, route, client }];
      });
  });
}

const routesOf = oncePerService(({ context }, _: null) => readRouteFiles(context.workspace, context.service));

function listStoredPublishes(code: Code, fn: FunctionNode, findings: HandlerFindings): readonly PublishStep[] {
  const ofEvents = listWrittenEvents(code, fn, findings)
    .flatMap(({ call }) => listStoredPublishers(call))
    .flatMap((publisher) => traceAnySize(code, findings, rootFrame(publisher, bodyOf(publisher))));
  const ofScopes = findWrittenScopes(fn, findings).flatMap((scope) => traceWrittenScope(code, scope).steps);
  return [...ofEvents, ...ofScopes].filter(isPublish).filter(({ isCaptured }) => isCaptured);
}

function bodyOf({ body }: FunctionNode): readonly ts.Node[] {
  if (body === undefined) return [];
  return ts.isBlock(body) ? body.statements : [body];
}

/** A pattern that is null is computed. */
function allows(patterns: readonly (string | null)[], destination: string): boolean {
  const toSource = (pattern: string): string => pattern.split(ANY_STRING).map(RegExp.escape).join('[^]*');
  return patterns.some((pattern) => pattern === null || new RegExp(`^${toSource(pattern)}$`).test(destination));
}

/** Returns the name of a route's client if it is lent, but never for this destination. */
function findUnfitClient(code: Code, { file }: RouteFile, destination: string): string | null {
  const { workspace, service } = code.context;
  const { client = null, takesNewestClient } = readWay(workspace.read(file) ?? '') ?? {};
  if (client === null || takesNewestClient === true) return null;
  // A separate relay has clients of its own.
  if (readRecovery(workspace, service)?.relay === 'process') return null;
  const lent = listLentDestinations(code, client);
  return lent.length === 0 || allows(lent, destination) ? null : client;
}

const listLentDestinations = oncePerService((code, client: string): readonly string[] =>
  findInSources(code, /\brecoverWith/, ts.isCallExpression)
    .filter(({ expression }) => /\brecoverWith\w*$/.test(expression.getText()))
    .flatMap(({ arguments: [name, open] }) => {
      if (name === undefined || !ts.isStringLiteralLike(name)) return [ANY_STRING];
      return name.text === client ? destinationsOfOffer(code, open) : [];
    }),
);

function destinationsOfOffer(code: Code, open: ts.Expression | undefined): readonly string[] {
  if (open === undefined || !isFunctionNode(open)) return [ANY_STRING];
  const send = open.parameters[0]?.name.getText();
  const destinations = callsIn(open)
    .filter(({ expression }) => expression.getText() === send)
    .flatMap(({ arguments: [node] }) => {
      const found = node === undefined ? [] : destinationsOfClient(code, { node, frame: null });
      return found.length === 0 ? [ANY_STRING] : found;
    });
  return destinations.length === 0 ? [ANY_STRING] : destinations;
}
