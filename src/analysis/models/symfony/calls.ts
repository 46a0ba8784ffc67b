import { opensOneWriteScope } from '../../../ir/php.js';
import { DEFAULT_STAMPS_PROVIDER } from '../../../ir/php.js';
import { dotted } from '../../../ir/visit.js';
import { UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import { STORE_OBJECT, STORE_METHOD } from '../../heuristics/php.js';
import { STORE_PORT, STORE_READ_METHOD } from '../../heuristics/stores.js';
import type { Call } from '../../interpreter/calls.js';
import { instanceOf } from '../../interpreter/instances.js';
import { memberValue } from '../../interpreter/members.js';
import type { Frame, InterpreterState, SpecialFunction } from '../../interpreter/state.js';
import { pushWrapperPublish } from '../bus/publishes.js';
import { ancestorsOf } from '../php/classes.js';
import { runLater } from '../php/functions.js';
import { projectOf, settingsOf } from './application.js';
import { callBroker, pushesOntoQueue } from './brokers.js';
import { callBundle } from './bundles.js';
import { argumentValue, namedService } from './container.js';
import { noteDispatch } from './dispatches.js';
import { callConnection, callEntityManager, callQuery, callRegistry, callRepository } from './doctrine.js';
import { siteOf, toDoubt, toWrite } from './effects.js';
import { entityNameOf, mayBeEntitySetter, toStaged } from './entities.js';
import { callEnvelope } from './envelopes.js';
import { dispatchEvent } from './event-dispatcher.js';
import { callGenerated, openOneWriteScope } from './generated-code.js';
import { libraryTypeOf, libraryValue } from './library-types.js';
import { callNotification, sendMail } from './mails.js';
import { dispatchMessage, sendToTransport } from './messenger.js';
import { messageClassesOf, transportsOf } from './routing.js';

const KNOWN_LIBRARY = /^(?:Symfony|Doctrine)\\/;

export const HANDLE_TRAIT = 'Symfony\\Component\\Messenger\\HandleTrait';

/** Evaluates a method call on a library object, whose `module` is its class name. Returns null if the call is not modelled. */
export function callMethod(state: InterpreterState, frame: Frame, receiver: ExternalValue, call: Call): Value | null {
  const { generated, gapOfClass } = projectOf(state);
  if (generated.has(receiver.module))
    return opensOneWriteScope(call.method)
      ? openOneWriteScope(state, frame, receiver, call)
      : callGenerated(state, frame, call);
  const special = state.specialExternal(receiver.module, `${receiver.module}.${call.method ?? ''}`);
  if (special !== undefined) return callWrapper(state, frame, special, call);
  // The class's file could not be read completely, so the call may write or publish.
  const gap = gapOfClass(receiver.module);
  if (gap !== undefined) frame.nodes.push(toDoubt(frame, call, 'write', gap), toDoubt(frame, call, 'publish', gap));
  // `heir` is the project class that inherits the method from the library class.
  const self = receiver.heir === undefined ? UNKNOWN : instanceOf(receiver.heir);
  return (
    callBundle(state, frame, receiver, call) ??
    callKnownType(state, frame, receiver, call) ??
    callUntyped(state, frame, { object: self, className: receiver.module }, call)
  );
}

/** Passes a call to the model of the receiver's type. The `token` of a bus or transport is its configured name. */
function callKnownType(state: InterpreterState, frame: Frame, receiver: ExternalValue, call: Call): Value | null {
  const type = libraryTypeOf(receiver.module);
  const [first] = call.args;
  switch (type) {
    case null:
    case 'api-processor':
      return null;
    case 'entity-manager':
      return callEntityManager(state, frame, receiver, call);
    case 'registry':
      return callRegistry(state, frame, receiver, call);
    case 'connection':
      return callConnection(state, frame, receiver, call);
    case 'repository':
      return callRepository(state, frame, receiver, call);
    case 'query':
      return callQuery(state, frame, receiver, call);
    case 'result':
      return /^(?:fetchAll|iterate)/.test(call.method ?? '') ? (receiver.row ?? null) : null;
    case 'workflow':
      if (call.method === 'apply')
        frame.nodes.push(
          toStaged(state, frame, call.fact, { operation: 'update', entity: entityNameOf(state, first ?? UNKNOWN) }),
        );
      return null;
    case 'bus':
      return call.method === 'dispatch'
        ? dispatchMessage(state, frame, receiver.token ?? busOfAction(state, frame, call), call)
        : null;
    case 'transport':
      return call.method === 'send' ? sendToTransport(state, frame, receiver.token, call) : null;
    case 'mailer':
    case 'notifier':
    case 'chatter':
    case 'texter':
      return sendMail(state, frame, type, call);
    case 'notification':
      return callNotification(receiver, call);
    case 'envelope':
      return callEnvelope(receiver, call.method, call.args);
    case 'event-dispatcher':
      if (call.method === 'addListener') return runLater(state, frame, call.args[1] ?? UNKNOWN, call);
      return call.method === 'dispatch' ? dispatchEvent(state, frame, call) : null;
    case 'controller':
    case 'container':
      if (call.method === 'getDoctrine') return libraryValue('registry');
      if (call.method === 'dispatchMessage') return dispatchMessage(state, frame, null, call);
      return call.method === 'get' && first?.kind === 'string' ? namedService(state, frame, first.value) : null;
    case 'redis':
      return pushesOntoQueue(state, call) ? callBroker(frame, type, call) : null;
    default:
      return callBroker(frame, type, call);
  }
}

/** Returns the bus injected into a controller action's parameter. Actions are autowired like constructors. */
function busOfAction(state: InterpreterState, frame: Frame, { receiver }: Call): string | null {
  const parameter = state.program
    .functionAt(frame.home.span)
    ?.parameters.find(
      ({ binding }) => binding.kind === 'name' && receiver?.kind === 'name' && binding.name === receiver.name,
    );
  const value = parameter === undefined ? UNKNOWN : argumentValue(state, frame, parameter);
  return value.kind === 'external' ? value.token : null;
}

/** `HandleTrait::handle` dispatches on the `$messageBus` of the class that uses the trait. */
export function handleThroughTrait(state: InterpreterState, frame: Frame, object: Value, call: Call): Value {
  const bus = memberValue(state, frame, object, '$messageBus');
  dispatchMessage(state, frame, bus.kind === 'external' ? bus.token : null, call);
  return UNKNOWN;
}

/** Evaluates a call by its method's name, if the receiver is untyped (`className` is null) or of a library class that is not modelled. */
export function callUntyped(
  state: InterpreterState,
  frame: Frame,
  { object, className }: { readonly object: Value; readonly className: string | null },
  call: Call,
): Value | null {
  const method = call.method ?? '';
  if (object.kind === 'instance' && method === 'handle' && ancestorsOf(state, object.ref).has(HANDLE_TRAIT))
    return handleThroughTrait(state, frame, object, call);
  if (/^get(?:Entity|Object)Manager$/.test(method)) return libraryValue('entity-manager');
  if (className === null && object.kind !== 'unknown') return null;
  if (className === null && method === 'dispatch') return dispatchUntyped(state, frame, call);
  if (className === null && method === 'flush' && call.args.length === 0) {
    frame.nodes.push({ ...toWrite(siteOf(frame, call), method, null), isPerhaps: true });
    return UNKNOWN;
  }
  if (className === null && call.fact.discarded && mayBeEntitySetter(state, method))
    frame.nodes.push(toStaged(state, frame, call.fact, { operation: 'update', entity: null }));
  const name =
    className ?? (call.receiver?.kind === 'member' ? call.receiver.name : dotted(call.receiver ?? { kind: '' }));
  const isPortCommand =
    call.fact.discarded &&
    STORE_PORT.test(name ?? '') &&
    !STORE_READ_METHOD.test(method) &&
    !KNOWN_LIBRARY.test(className ?? '');
  if (isPortCommand || (STORE_METHOD.test(method) && STORE_OBJECT.test(name ?? ''))) {
    const advice = `The code of '${className ?? ''}' is not read. If the method writes, name it under 'writers' in outboxify.json.`;
    frame.nodes.push({ ...toDoubt(frame, call, 'write'), ...(className !== null && { advice }) });
  }
  return null;
}

/** Evaluates `dispatch` on an untyped receiver: as a bus if the message is routed to a transport, else as an event dispatcher. */
function dispatchUntyped(state: InterpreterState, frame: Frame, call: Call): Value {
  const { messenger } = settingsOf(state, frame.file);
  const classes = messageClassesOf(state, frame.file, call.args[0] ?? UNKNOWN);
  if (classes.length === 0 && call.args.length === 1) noteDispatch(state, frame, call, 'untyped');
  const isRouted = classes.some(
    (each) =>
      libraryTypeOf(each.name) === 'envelope' ||
      each.ancestors.has(DEFAULT_STAMPS_PROVIDER) ||
      transportsOf(state, messenger, each).length > 0,
  );
  return isRouted ? dispatchMessage(state, frame, null, call) : dispatchEvent(state, frame, call);
}

/** Evaluates a method that outboxify.json names under `publishers` or `writers`. */
export function callWrapper(state: InterpreterState, frame: Frame, special: SpecialFunction, call: Call): Value {
  if (special.kind === 'publish') pushWrapperPublish(state, frame, special.transport, special.name, call);
  if (special.kind === 'write')
    frame.nodes.push({ ...toWrite(siteOf(frame, call), special.name, null), orm: 'configured' });
  return UNKNOWN;
}
