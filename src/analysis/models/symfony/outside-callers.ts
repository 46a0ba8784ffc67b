import type { FunctionRef } from '../../../core/finding.js';
import { groupBy } from '../../../core/group.js';
import { oncePerObject } from '../../../core/memo.js';
import type { FunctionFact } from '../../../ir/facts.js';
import { shortName } from '../../../ir/php.js';
import { expressionsBelow } from '../../../ir/visit.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { functionKey } from '../../symbols/keys.js';
import type { ClassRef } from '../../symbols/program.js';
import { isSubscriber } from '../bus/subscribed.js';
import { ancestorsByName, ancestorsOf } from '../php/classes.js';
import { eventState } from './event-dispatcher.js';
import { libraryTypeOf } from './library-types.js';
import { eventListenersOf, messageHandlersOf, type Listener } from './listeners.js';

/** Types of libraries that call nothing after a write of their own, or whose calls are modelled. */
const KNOWN_TYPE =
  /^[^\\]*$|Trait$|AwareInterface$|^Symfony\\Component\\(?:Console|Scheduler|Messenger\\Handler)\\|\\(?:AbstractController|AbstractFOSRestController|ServiceSubscriberInterface|ResetInterface)$|^Symfony\\Bundle\\FrameworkBundle\\(?:Controller|Command)\\/;
const ENTRY_ATTRIBUTE = /\\(?:Route|AsCronTask|AsPeriodicTask|AsCommand)$/;

const byFunction = (listeners: ReadonlyMap<string, readonly Listener[]>): ReadonlyMap<string, readonly Listener[]> =>
  groupBy([...listeners.values()].flat(), ({ value }) => functionKey(value.file, value.id));
const handlersIn = oncePerObject((state: InterpreterState) => byFunction(messageHandlersOf(state)));
const listenersIn = oncePerObject((state: InterpreterState) => byFunction(eventListenersOf(state)));

/** Says who may call a method besides the callers that are followed. Null: there is no sign of one. */
export function findOutsideCaller(state: InterpreterState, { file, span }: FunctionRef): string | null {
  const fact = state.program.functionAt(span);
  if (fact == null || fact.classId === null || fact.parent !== null || fact.name === '__construct') return null;
  const key = functionKey(file, fact.id);
  const listeners = listenersIn(state).get(key);
  if (listeners !== undefined)
    return listeners.map((each) => findDispatcher(state, each)).find((each) => each !== null) ?? null;
  if (handlersIn(state).has(key) || isSubscriber(state, { file, id: fact.id }) || isAction(fact)) return null;
  // `vendor` is not read, so a method counts as a library's if it says so, or if the project does not call it.
  if (state.called.has(key) && !overrides(fact)) return null;
  const type = findLibraryType(state, { file, id: fact.classId });
  if (type !== undefined) return `may be called by the library of '${type}', which its class extends or implements`;
  const event = fact.parameters[0]?.type?.name ?? '';
  return !state.called.has(key) && event.endsWith('Event') && event.includes('\\')
    ? `takes a '${shortName(event)}', and no call or registration of it was found`
    : null;
}

function findDispatcher(state: InterpreterState, listener: Listener): string | null {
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

/** Returns a library's type above a class, or above one that inherits its methods. */
function findLibraryType(state: InterpreterState, ref: ClassRef): string | undefined {
  return [ref, ...state.program.concreteClasses({ kind: 'class', ...ref })]
    .flatMap((each) => [...ancestorsOf(state, each).values()])
    .find(({ name, declaration }) => declaration === null && !KNOWN_TYPE.test(name) && libraryTypeOf(name) === null)
    ?.name;
}
