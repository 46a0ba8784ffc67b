/**
 * Decides how the relay gets the client for a route, so that it sends to the same broker as the publish did.
 *
 * It has at most one of these fields:
 *
 * - `client`: a Nest injection token.
 * - `findClient`: code that returns the client.
 * - `heldClient`: the name of a client that only recovery, inside the service, can reach.
 * - `connection`: the name of one of the relay's own connections.
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findIn, unwrap, isFunctionNode } from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { readRecovery } from '../../../../outbox-code/node/recovery.js';
import type { NewRoute } from '../../../../outbox-code/node/route-file.js';
import { isJoinAssumed } from '../../../../workspace/joins.js';
import { bullmqProQuestion, clientQuestion } from '../../../engine/questions/messages.js';
import { questionId } from '../../../engine/verdict.js';
import { calledObject, isPlainFunction } from '../../reading/calls/package-publish.js';
import type { Code } from '../../reading/code/code.js';
import { describe, fileOf, isStoredCall, type PublishStep } from '../../reading/code/steps.js';
import { findHome } from '../recovery/offer.js';
import { findRecipe } from '../recovery/recipe.js';
import { canTakeNewest } from '../recovery/ways.js';
import type { PlanState } from '../../rules/plan-state.js';
import { callBusRewriter } from '../../reading/stacks/buses.js';
import { findClientSource } from '../../reading/values/client-source.js';
import { findTokens } from '../../reading/values/client-tokens.js';
import { follow, injectionsOf, isFixedPattern, toPattern, type Bound } from '../../reading/values/constants.js';
import { findPassedPublisher } from '../../reading/values/passed-publishers.js';
import { resolveTopLevel } from '../../reading/values/top-level.js';
import { askForConnection } from './broker-connections.js';
import { unwrapCapture } from './event-types.js';
import { checkQueueBackend } from './queue-backend.js';

export type RouteClient = Pick<NewRoute, 'client' | 'findClient' | 'heldClient' | 'connection'>;

/** A Nest token, as a route's file spells and imports it. */
type RouteToken = NonNullable<NewRoute['client']>;

/** Returns how the relay finds a client that it cannot make itself, or which of its own it has to use. */
export function clientOf(state: PlanState, step: PublishStep): RouteClient {
  // The receiver is the client as the publish spells it, such as `bus`. Its origin is what that name stands for, such
  // as `this.client` or `new Queue(…)`.
  const receiver = unwrapCapture(state.code, { node: step.client, frame: step.frame });
  const origin = follow(state.code, receiver).node;
  if (step.bus === callBusRewriter) return locateCalledObject(state, step, origin);
  if (step.bus.needsToken === true) return locateInjectedClient(state, step, receiver, origin);
  return chooseRelayConnection(state, step, origin);
}

/** The relay makes such a client itself, and only has to know which broker it is for. */
function chooseRelayConnection(state: PlanState, step: PublishStep, origin: ts.Expression): RouteClient {
  askAboutPro(state, step);
  checkQueueBackend(state, step, origin);
  const connection = askForConnection(state, step, origin);
  if (connection === undefined) return {};
  return { connection };
}

/** The runtime has no bus for this publish, so the relay repeats the call on the same object. */
function locateCalledObject(state: PlanState, step: PublishStep, origin: ts.Expression): RouteClient {
  const { code, verdict, region } = state;
  const object = calledObject(code, step);
  const source = findClientSource(code, object, fileOf(region.fn));
  const isFunction = isPlainFunction(step);
  if (source !== null) {
    if (isFunction) return { findClient: { ...source, text: `({ ${step.method} })` } };
    return { findClient: source };
  }
  if (findPassedPublisher(code, step) !== null || isGiven(code, step, origin)) return askForClient(state, step, object);
  if (isLongLived(origin) && (!isFunction || isStoredCall(step))) return askForClient(state, step, object);
  verdict.refuse(
    'client-unknown',
    `A resend has to repeat ${describe(step.call)}, and cannot get at ${describe(object)}. Export that object from a module of its own, or let Nest inject it.`,
  );
  return {};
}

/** Prefers the client's Nest token, then code that returns the client, and otherwise asks for it. */
function locateInjectedClient(
  state: PlanState,
  step: PublishStep,
  receiver: Bound,
  origin: ts.Expression,
): RouteClient {
  const { code, verdict, region } = state;
  const tokenPerClass = findTokens(code, receiver).map((token) => toRouteToken(code, token));
  const known = tokenPerClass.filter((token): token is RouteToken => token !== 'unknown');
  const [first, other] = new Map(known.map((token) => [token.text, token] as const)).values();
  if (other !== undefined) {
    verdict.refuse(
      'client-unknown',
      `${describe(receiver.node)} is ${first?.text ?? ''} in one class and ${other.text} in another, and a route has one client. Publish in each subclass.`,
    );
    return {};
  }
  // If the token of some class is unknown, only the field's own `@Inject` counts.
  const client = tokenPerClass.includes('unknown') ? toRouteToken(code, findInjectedToken(origin)) : first;
  if (client !== undefined && client !== 'unknown') return { client };
  const source = findClientSource(code, receiver.node, fileOf(region.fn));
  if (source !== null) return { findClient: source };
  if (isLongLived(origin) || isGiven(code, step, origin)) return askForClient(state, step, origin);
  verdict.refuse(
    'client-unknown',
    `A resend cannot get at ${describe(receiver.node)}. Inject it with '@Inject(token)', where the token is a string or an exported constant.`,
  );
  return {};
}

/** Returns the token of a field that has `@Inject(token)`. */
function findInjectedToken(client: ts.Expression): ts.Expression | null {
  return injectionsOf(client).find(({ expression }) => expression.getText() === 'Inject')?.arguments[0] ?? null;
}

/** The scan takes the queues of BullMQ Pro for those of BullMQ, with which the relay sends. */
function askAboutPro({ code, verdict }: PlanState, { bus }: PublishStep): void {
  const { root, name } = code.context.service;
  if (bus.transport !== 'bullmq' || code.project.dependency(root, '@taskforcesh/bullmq-pro') === null) return;
  verdict.decide({ id: questionId('client', name, 'bullmq-pro'), ...bullmqProQuestion(name) });
}

/**
 * Whether a client outlives a request. One that is computed from a parameter or a local variable may differ each time, but a
 * plain path such as `app.bus` counts.
 */
function isLongLived(client: ts.Expression): boolean {
  if (/^[\w$]+(?:[?!]?\.[\w$]+)+$/.test(client.getText())) return true;
  if (isFunctionNode(client)) return enclosingFunction(client.parent) === null;
  const isGlobal = (name: ts.Identifier): boolean =>
    enclosingFunction(findVariable(name, name.text) ?? name.getSourceFile()) === null;
  return identifiersIn(unwrap(client)).every(isGlobal) && findIn(client, ts.isElementAccessExpression) === undefined;
}

/** True for a parameter or variable. A client that is seen to be made or looked up from a request's values is none. */
function isGiven(code: Code, step: PublishStep, origin: ts.Expression): boolean {
  return ts.isIdentifier(origin) && canTakeNewest(step);
}

/** Whether the service hands this client to recovery, and has no relay process that would have to find it. */
function isServedByRecovery({ code, steps }: PlanState, step: PublishStep): boolean {
  const { workspace, service, recovery } = code.context;
  // The set-up that makes the join also adds recovery.
  const relay = isJoinAssumed(workspace, service) ? 'none' : readRecovery(workspace, service)?.relay;
  if (recovery === 'none' || relay === undefined || relay === 'process') return false;
  // Recovery needs the statements that get the client (the recipe), and a place outside a request for them (the home).
  const recipe = findRecipe(code, steps, step);
  return (recipe !== null && findHome(recipe) !== null) || canTakeNewest(step);
}

/**
 * Handles a client that no import or token reaches. Unless recovery holds it, the user is asked, and the route gets a
 * `findClient` stub to fill in.
 */
function askForClient(state: PlanState, step: PublishStep, client: ts.Expression): RouteClient {
  // The name goes into a string literal of the route's file.
  const expression = client
    .getText()
    .replace(/\s+/g, '')
    .replace(/[^\w$.()]/g, '');
  const file = fileOf(client).replace(/['\\\p{C}\p{Zl}\p{Zp}]/gu, '');
  const name = `${expression} of ${file}`;
  if (isServedByRecovery(state, step)) return { heldClient: name };
  const owner = ts.findAncestor(client, ts.isClassLike)?.name?.text;
  const id = questionId(
    'client',
    fileOf(client),
    ...(owner === undefined ? [] : [owner]),
    client.getText().replace(/^this\./, ''),
  );
  state.verdict.decide({ id, ...clientQuestion(describe(step.call), describe(client)) });
  return {
    findClient: { text: `{\n    throw new Error('Fill in findClient: it has to return ${name}.');\n  }`, imports: [] },
  };
}

/** A route's file can name a token that is a fixed string or an exported constant. Any other, or none, is 'unknown'. */
function toRouteToken(code: Code, token: ts.Expression | null): RouteToken | 'unknown' {
  if (token === null) return 'unknown';
  const value = toPattern(code, { node: token, frame: null });
  if (isFixedPattern(value)) return { text: `'${value.replace(/['\\]/g, '\\$&')}'` };
  const name = token.getText().split('.')[0] ?? '';
  const declaration = findVariable(token, name) ?? resolveTopLevel(code, fileOf(token), name);
  const isExported = declaration !== null && (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Export) !== 0;
  if (!isExported) return 'unknown';
  return { text: token.getText(), import: { name, file: fileOf(declaration) } };
}
