/**
 * Decides how to store a publish that bypasses Messenger and has no typed message: a call of a broker's own client, or
 * of a publisher that takes plain values, such as `$this->producer->publish($json, 'order.placed')`. The outbox stores
 * the arguments, and the relay repeats the call. For that it needs a route, which names the class, the property and the
 * method. Each `find…Obstacle` returns why the relay could not repeat a call, or null if it could.
 */
import { fieldOf, sourceOf, type PhpNode } from '../../../../frontends/php/syntax.js';
import { shortName } from '../../../../ir/php.js';
import type { ClientRoute } from '../../../../outbox-code/symfony/client-route.js';
import { BEAR_DUPLICATES, clientDuplicatesText } from '../../../engine/questions/messages.js';
import { questionId } from '../../../engine/verdict.js';
import { methodAround } from '../../reading/trace/call-graph.js';
import { checkPortInKernels } from '../../rules/kernels.js';
import type { ScopePlan } from '../../rules/plan-state.js';
import { SEND_ERRORS, useOf } from '../../rules/sends.js';
import {
  argumentValues,
  describe,
  findAll,
  isMethodCall,
  nameOf,
  ownPropertyName,
  parametersOf,
} from '../../reading/source/nodes.js';
import { classAround, propertiesOf, type PhpClass } from '../../reading/source/project.js';
import { receiverClass } from '../../reading/trace/external-calls.js';
import { isInside, levelsOf, swallowersOf, type Level, type TraceStep } from '../../reading/trace/steps.js';
import { classOf } from '../../reading/trace/types.js';

export interface ClientCall extends Level {
  /** Null if the call goes through `publishWith` already. */
  readonly route: ClientRoute | null;
}

const AMQP_MESSAGE = 'PhpAmqpLib\\Message\\AMQPMessage';

/** Returns the call nearest to the broker that the relay can repeat, or why there is none. */
export function findClientCall(plan: ScopePlan, publish: TraceStep): ClientCall | string {
  const levels = levelsOf(publish).toReversed();
  const rewritten = levels.find(({ file, node }) => nameOf(file, node) === 'publishWith');
  if (rewritten !== undefined) return { ...rewritten, route: null };
  const tried = levels.map((level) => toClientCall(plan, level, publish));
  // If no call will do, report the obstacle of the publisher around the client, or else of the client itself.
  return tried.find((each) => typeof each !== 'string') ?? tried[1] ?? tried[0] ?? '';
}

function toClientCall(plan: ScopePlan, call: Level, publish: TraceStep): ClientCall | string {
  const { file, node } = call;
  const property = node.type === 'member_call_expression' ? ownPropertyName(file, fieldOf(node, 'object')) : null;
  const owner = classAround(call);
  const method = nameOf(file, node);
  const isOnOwnProperty =
    owner !== null && property !== null && propertiesOf(owner).some(({ name }) => name === property);
  if (!isOnOwnProperty || !/^\w+$/.test(method))
    return `${describe(call)} is not a call on a property of its own class`;
  if (useOf(call) !== 'discarded') return `${describe(call)} has a result that is used`;
  // `call === publish`: this is the call of the broker's client itself, and not of a publisher around it.
  const obstacle =
    findOwnerObstacle(plan, owner) ??
    findStateObstacle(call, { owner, property, isClient: call === publish }) ??
    (call === publish ? findArgumentObstacle(plan, call) : findWrapperObstacle(plan, call, publish));
  if (obstacle === null) return { ...call, route: { owner: owner.name, property, method } };
  return `${describe(call)} ${obstacle}`;
}

/** The relay gets the class from the container by its name, and the client from its property. */
function findOwnerObstacle({ code }: ScopePlan, { name, node }: PhpClass): string | null {
  const ids = [...code.settings.services].filter(([, { className }]) => className === name).map(([id]) => id);
  const isOneService =
    node.type === 'class_declaration' && code.project.descendants(name).length === 0 && ids.every((id) => id === name);
  if (isOneService) return null;
  return `is in '${shortName(name)}', which is not exactly one service under its class name`;
}

/** The call is made later, and in another process, so nothing but the constructor may prepare or close its client. */
function findStateObstacle(
  call: Level,
  { owner, property, isClient }: { readonly owner: PhpClass; readonly property: string; readonly isClient: boolean },
): string | null {
  const { file } = call;
  // Whether a use of the property may configure, replace or close the client.
  const changesClient = (use: PhpNode): boolean => {
    const method = methodAround({ file, node: use });
    const user = use.parent?.type === 'argument' ? use.parent.parent?.parent : use.parent;
    if (method === undefined || user == null || /^__(?:con|de)struct$/.test(nameOf(file, method.node))) return false;
    if (!isMethodCall(user)) return use.field === 'left' || isClient;
    const name = nameOf(file, user);
    if (name === nameOf(file, call.node) || /^(?:publishWith|sendEvent|sendCommand)$/.test(name)) return false;
    return isClient || /^(?:set|use|init|open|connect|disconnect|close|declare|bind|flush)/.test(name);
  };
  const [use] = findAll(
    [owner.node],
    (node) =>
      node.type === 'member_access_expression' && ownPropertyName(file, node) === property && changesClient(node),
  );
  if (use === undefined) return null;
  return `may depend on ${describe({ file, node: use.parent ?? use })}`;
}

/** The arguments of a client's call have to be storable: of no known class, or an `AMQPMessage`. */
function findArgumentObstacle({ code }: ScopePlan, { file, node }: Level): string | null {
  if (/^(?:batch_basic_publish|send)$/.test(nameOf(file, node))) return 'needs other objects or calls of its client';
  const other = argumentValues(node)
    .map((value) => classOf(code.project, { file, node: value }))
    .find((type) => type !== null && type !== AMQP_MESSAGE);
  if (other == null) return null;
  return `takes a '${shortName(other)}'`;
}

const PLAIN_TYPE = /^\??(?:(?:string|int|float|bool|array|null)\|?)+$/i;
const REQUEST_STATE = /\b(?:RequestStack|TokenStorage\w*|Security)\s+\$/;

/** A publisher of the project runs again in the relay, so it must do nothing but publish its arguments. */
function findWrapperObstacle({ code, steps }: ScopePlan, call: Level, publish: TraceStep): string | null {
  const below = levelsOf(publish).slice(levelsOf(publish).indexOf(call) + 1);
  const { file, fn } = (below[0] ?? publish).frame;
  if (
    code.resolved(call)?.deliveries !== undefined ||
    !parametersOf(fn).every((each) => PLAIN_TYPE.test(sourceOf(file, fieldOf(each, 'type'))))
  )
    return 'has parameters that are not declared as scalars or arrays';
  if (below.some((level) => REQUEST_STATE.test(level.file.text))) return 'may read the request or its user';
  const isOfBroker = (step: TraceStep): boolean =>
    /^(?:AMQP|PhpAmqpLib\\|OldSound\\|Enqueue\\|Interop\\)/.test(receiverClass(code, step, code.resolved(step)) ?? '');
  const other = stepsBelow(steps, call).find(
    (step) => !/^(?:library|throw)$/.test(step.kind) && step !== publish && !isOfBroker(step),
  );
  if (other !== undefined) return `also runs ${describe(other)}`;
  if (!swallowersOf(publish, SEND_ERRORS).some((clause) => isInside(clause, call))) return null;
  return "swallows the broker's errors";
}

/** Returns the steps that the callee of a call takes, without those of its arguments. */
export function stepsBelow(steps: readonly TraceStep[], call: Level): readonly TraceStep[] {
  return steps.filter((step) => step.frame !== call.frame && levelsOf(step).some(({ node }) => node === call.node));
}

/** Checks what the relay needs to repeat a call, and asks whether duplicates are bearable. */
export function checkClientCall(plan: ScopePlan, call: ClientCall, bus: string): void {
  if (call.route !== null) checkPortInKernels(plan, call.route.owner);
  const isAmqp = bus.includes('amqp') && stepsBelow(plan.steps, call).length === 0;
  plan.verdict.ask(
    questionId('duplicates', plan.subject.file, plan.subject.name),
    clientDuplicatesText({ call: describe(call), isAmqp }),
    [BEAR_DUPLICATES],
  );
  if (isAmqp)
    plan.verdict.notes.add(
      `A resend repeats ${describe(call)} on the same client, and waits for RabbitMQ's confirmation.`,
    );
  else
    plan.verdict.notes.add(
      `A resend repeats ${describe(call)} and marks the message as sent when that returns, so it has to send at once and wait for the broker's confirmation. An object in its arguments needs a route, and an id or time that it generates differs between the copies.`,
    );
}
