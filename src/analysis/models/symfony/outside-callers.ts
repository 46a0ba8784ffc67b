/** Finds PHP methods that a library, a template or configuration may call, so that not all their callers are known. */
import type { FunctionRef } from '../../../core/finding.js';
import { oncePerObject } from '../../../core/memo.js';
import type { DecoratorFact, FunctionFact } from '../../../ir/facts.js';
import { shortName } from '../../../ir/php.js';
import { expressionsBelow } from '../../../ir/visit.js';
import { chainOf } from '../../interpreter/class-hierarchy.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { functionKey } from '../../symbols/keys.js';
import type { ClassRef } from '../../symbols/program.js';
import { isSubscriber } from '../bus/subscribed.js';
import { ancestorsByName, ancestorsOf, findClass, type Ancestor } from '../php/classes.js';
import { computedCallers } from './computed-calls.js';
import { entryKindOf } from './entries.js';
import { eventState } from './event-dispatcher.js';
import { libraryTypeOf } from './library-types.js';
import { eventListenersOf, messageHandlersOf, type Listener } from './listeners.js';

/** Library types that are modelled, or that never call project code after a write of their own. */
const KNOWN_TYPE =
  /^[^\\]*$|Trait$|AwareInterface$|^Symfony\\Component\\(?:Console|Scheduler|Messenger\\Handler)\\|\\(?:AbstractController|AbstractFOSRestController|ServiceSubscriberInterface|ResetInterface)$|^Symfony\\Bundle\\FrameworkBundle\\(?:Controller|Command)\\/;
/** Interfaces whose only method lists listeners, such as `getSubscribedEvents`, so they cannot declare any other method. */
const SUBSCRIBER_INTERFACE = /\\EventSubscriber(?:Interface)?$/;
/** Attributes that are modelled, or that only describe code and cause no call after a write. */
const KNOWN_ATTRIBUTE =
  /^[^\\]*$|\\(?:AsEventListener|BeforeCommit)$|^Symfony\\(?:Component\\(?:Console|DependencyInjection|HttpKernel|Messenger|Routing|Scheduler|Security|Serializer|Validator)|Contracts\\Service|Bridge\\(?:Doctrine|Twig))\\|^(?:ApiPlatform|Doctrine|FOS\\RestBundle|Gedmo|JetBrains|JMS|Monolog|Nelmio|OpenApi|Sensio)\\/;
const ENTRY_ATTRIBUTE = /\\(?:Route|AsCronTask|AsPeriodicTask|AsCommand)$/;

const byFunction = (listeners: ReadonlyMap<string, readonly Listener[]>): ReadonlyMap<string, readonly Listener[]> =>
  Map.groupBy([...listeners.values()].flat(), ({ value }) => functionKey(value.file, value.id));
const handlersIn = oncePerObject((state: InterpreterState) => byFunction(messageHandlersOf(state)));
const listenersIn = oncePerObject((state: InterpreterState) => byFunction(eventListenersOf(state)));

/** Returns a phrase that says who else may call a method, besides its analysed callers. Null if nothing suggests one. */
export function findOutsideCaller(state: InterpreterState, { file, span }: FunctionRef): string | null {
  const fact = state.program.functionAt(span);
  if (fact == null || fact.classId === null || fact.parent !== null || fact.name === '__construct') return null;
  const key = functionKey(file, fact.id);
  const ref = { file, id: fact.classId };
  const computed = computedCallers(state).get(fact);
  if (computed !== undefined) return `may be called in ${computed}, under a name that is not known`;
  const methodAttribute = isAction(fact) ? undefined : findLibraryAttribute(state, file, fact.decorators);
  if (methodAttribute !== undefined) return `may be called by the library of its attribute '${methodAttribute}'`;
  const listeners = listenersIn(state).get(key);
  if (listeners !== undefined)
    return listeners.map((each) => describeUnseenDispatch(state, each)).find((each) => each !== null) ?? null;
  if (handlersIn(state).has(key) || isSubscriber(state, { file, id: fact.id }) || isAction(fact)) return null;
  // `isHidden` means private or protected.
  const [isCalled, isPublic] = [state.called.has(key), fact.isHidden !== true];
  // `vendor` is not read, so assume a library calls a method that overrides, has no caller, or may implement its interface.
  const type = !isCalled || overrides(fact) ? findLibraryType(state, ref) : findLibraryInterface(state, ref, fact);
  if (type !== undefined) return `may be called by the library of '${type}', which its class extends or implements`;
  const attribute = isPublic ? findLibraryAttribute(state, file, state.program.classFact(ref).decorators) : undefined;
  if (attribute !== undefined) return `may be called by the library of its class's attribute '${attribute}'`;
  if (isCalled) return null;
  const event = fact.parameters[0]?.type?.name ?? '';
  if (event.endsWith('Event') && event.includes('\\'))
    return `takes a '${shortName(event)}', and no call or registration of it was found`;
  return isPublic && entryKindOf(state, ref, fact) === 'unknown'
    ? 'has no caller that was found in the project, so configuration, a template or a library may call it'
    : null;
}

function findLibraryAttribute(
  state: InterpreterState,
  file: string,
  attributes: readonly DecoratorFact[],
): string | undefined {
  return attributes.find(({ name }) => !KNOWN_ATTRIBUTE.test(name) && findClass(state, file, name) === null)?.name;
}

/** Returns a library interface of the class that may declare this public method, unless a project interface declares it. */
function findLibraryInterface(state: InterpreterState, ref: ClassRef, fact: FunctionFact): string | undefined {
  if (fact.isHidden === true || fact.isStatic) return undefined;
  const { program } = state;
  const interfaces = [ref, ...program.concreteClasses({ kind: 'class', ...ref })]
    .flatMap((each) => chainOf(state, each))
    .flatMap((each) =>
      program.classFact(each).interfaces.flatMap(({ name }) => [...ancestorsByName(state, each.file, name).values()]),
    );
  const declares = ({ name, declaration }: Ancestor): boolean =>
    declaration !== null &&
    program.interfaceFact(declaration.file, name)?.members.some((each) => each.name === fact.name) === true;
  return interfaces.some(declares)
    ? undefined
    : interfaces.find((each) => isLibraryType(each) && !SUBSCRIBER_INTERFACE.test(each.name))?.name;
}

/** True for an unmodelled library type. A null `declaration` means that the project does not declare it. */
function isLibraryType({ name, declaration }: Ancestor): boolean {
  return declaration === null && !KNOWN_TYPE.test(name) && libraryTypeOf(name) === null;
}

/** Returns a phrase on why unseen code may dispatch a listener's event, or null if only analysed code does. */
function describeUnseenDispatch(state: InterpreterState, listener: Listener): string | null {
  const { subject, file } = listener;
  const { called, perhapsCalled } = eventState(state);
  const [owner = ''] = subject.split('::');
  if (owner.includes('\\') && ancestorsByName(state, file, owner).get(owner)?.declaration === null)
    return `listens to '${shortName(subject)}', which a library dispatches`;
  const place = perhapsCalled.get(listener);
  if (place !== undefined)
    return `listens to '${subject}', which the call in ${place} may dispatch under a name that is not known`;
  return called.has(listener) ? null : `listens to '${subject}', of which no dispatch was found in the project`;
}

function isAction({ name, decorators }: FunctionFact): boolean {
  return /.Action$/.test(name ?? '') || decorators.some((each) => ENTRY_ATTRIBUTE.test(each.name));
}

function overrides({ name, decorators, body }: FunctionFact): boolean {
  return (
    decorators.some((each) => shortName(each.name) === 'Override') ||
    expressionsBelow(body).some((e) => e.kind === 'member' && e.object.kind === 'super' && e.name === name)
  );
}

/** Returns a library type that the class, or one of its subclasses, extends or implements. */
function findLibraryType(state: InterpreterState, ref: ClassRef): string | undefined {
  return [ref, ...state.program.concreteClasses({ kind: 'class', ...ref })]
    .flatMap((each) => [...ancestorsOf(state, each).values()])
    .find(isLibraryType)?.name;
}
