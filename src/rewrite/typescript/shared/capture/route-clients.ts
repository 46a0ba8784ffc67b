/**
 * Decides what a route says about its client, so that the relay sends through the same one as the publish.
 *
 * A route is the generated file that says where events of one type go. It has a Nest token (`client`), code that
 * returns the client (`findClient`), the name of a client that only recovery can reach (`heldClient`), or the name of
 * one of the relay's own connections (`connection`).
 */
import { ts } from '../../../../core/typescript.js';
import { enclosingFunction, findIn, unwrap } from '../../../../editing/ast.js';
import { findVariable, identifiersIn } from '../../../../editing/scope.js';
import { readRecovery } from '../../../../scaffold/node/recovery.js';
import type { NewRoute } from '../../../../scaffold/node/route-file.js';
import { bullmqProQuestion, clientQuestion } from '../../../engine/questions/messages.js';
import { questionId } from '../../../engine/verdict.js';
import { findHome } from '../recovery/offer.js';
import { findRecipe } from '../recovery/recipe.js';
import type { PlanState } from '../rules/plan-state.js';
import { callBusRewriter } from '../stacks/buses.js';
import { findClientSource } from '../trace/client-source.js';
import { findTokens } from '../trace/client-tokens.js';
import type { Code } from '../trace/code.js';
import { follow, injectionsOf, toPattern } from '../trace/constants.js';
import { calledObject, isPlainFunction } from '../trace/package-publish.js';
import { resolveTopLevel } from '../trace/top-level.js';
import { describe, fileOf, type PublishStep } from '../trace/trace.js';
import { askForConnection } from './broker-connections.js';
import { unwrapCapture } from './event-types.js';
import { checkQueueBackend } from './queue-backend.js';

export type RouteClient = Pick<NewRoute, 'client' | 'findClient' | 'heldClient' | 'connection'>;

/** Returns how the relay finds a client that it cannot make itself, or which of its own it has to use. */
export function clientOf(state: PlanState, step: PublishStep): RouteClient {
  const { code, verdict, span } = state;
  // The run time has no bus for this publish, so the relay repeats the call on the same object.
  const isCall = step.bus === callBusRewriter;
  const given = unwrapCapture(code, { node: step.client, frame: step.frame });
  const { node } = follow(code, given);
  // The relay makes such a client itself.
  if (!isCall && step.bus.needsToken !== true) {
    askAboutPro(state, step);
    checkQueueBackend(state, step, node);
    const connection = askForConnection(state, step, node);
    if (connection === undefined) return {};
    return { connection };
  }
  const written = isCall ? calledObject(code, step) : given.node;
  const tokens = isCall ? [] : findTokens(code, given).map((token) => token && toClient(code, token));
  const [first, other] = new Map(tokens.flatMap((token) => (token ? [[token.text, token] as const] : []))).values();
  if (other !== undefined) {
    verdict.refuse(
      'client-unknown',
      `${describe(written)} is ${first?.text ?? ''} in one class and ${other.text} in another, and a route has one client. Publish in each subclass.`,
    );
    return {};
  }
  const own = isCall ? undefined : findInjectedToken(node);
  const client = tokens.includes(null) ? own && toClient(code, own) : first;
  if (client) return { client };
  const source = findClientSource(code, written, fileOf(span.fn));
  const isFunction = isCall && isPlainFunction(step);
  if (source !== null) {
    if (isFunction) return { findClient: { ...source, text: `({ ${step.method} })` } };
    return { findClient: source };
  }
  const held = isCall ? written : node;
  if (isLongLived(node) && !isFunction) return askForClient(state, step, held);
  if (isCall)
    verdict.refuse(
      'client-unknown',
      `The relay has to repeat ${describe(step.call)}, and cannot get at ${describe(written)}. Export that object from a module of its own, or let Nest inject it.`,
    );
  else
    verdict.refuse(
      'client-unknown',
      `The relay cannot get at ${describe(written)}. Inject it with '@Inject(token)', where the token is a string or an exported constant.`,
    );
  return {};
}

/** Returns the token of a field that has `@Inject(token)`. */
function findInjectedToken(client: ts.Expression): ts.Expression | undefined {
  return injectionsOf(client).find(({ expression }) => expression.getText() === 'Inject')?.arguments[0];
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
  const isGlobal = (name: ts.Identifier): boolean =>
    enclosingFunction(findVariable(name, name.text) ?? name.getSourceFile()) === null;
  return identifiersIn(unwrap(client)).every(isGlobal) && findIn(client, ts.isElementAccessExpression) === undefined;
}

/** Whether the service hands this client to recovery, and has no relay process that would have to find it. */
function isServedByRecovery({ code, steps }: PlanState, step: PublishStep): boolean {
  const { workspace, service, recovery } = code.context;
  const relay = readRecovery(workspace, service)?.relay;
  if (recovery === 'none' || relay === undefined || relay === 'process') return false;
  const recipe = findRecipe(code, steps, step);
  return recipe !== null && findHome(recipe) !== null;
}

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

function toClient(code: Code, token: ts.Expression): NonNullable<NewRoute['client']> | null {
  const value = toPattern(code, { node: token, frame: null });
  if (!value.includes('*')) return { text: `'${value.replace(/['\\]/g, '\\$&')}'` };
  const name = token.getText().split('.')[0] ?? '';
  const declaration = findVariable(token, name) ?? resolveTopLevel(code, fileOf(token), name);
  const isExported = declaration !== null && (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.Export) !== 0;
  if (!isExported) return null;
  return { text: token.getText(), import: { name, file: fileOf(declaration) } };
}
