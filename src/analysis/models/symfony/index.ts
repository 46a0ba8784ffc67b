import { SYNTAX } from '../../../ir/php.js';
import { UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import type { Model } from '../../interpreter/model.js';
import { projectOf, setProject, type SymfonyProject } from './application.js';
import { bundleMember, invokeBundle } from './bundles.js';
import { callMethod, callUntyped, callWrapper, HANDLE_TRAIT, handleThroughTrait } from './calls.js';
import { noteComputedCall } from './computed-calls.js';
import { injectArguments, serviceValue } from './container.js';
import { dispatchesOf } from './dispatches.js';
import { toDoubt } from './effects.js';
import { noteChangeToSelf, notePropertyChange } from './entities.js';
import { entryOf, runsAtEnd } from './entries.js';
import { constructEnvelope, wrap } from './envelopes.js';
import { libraryTypeOf, libraryValue } from './library-types.js';
import { constructNotification } from './mails.js';
import { findOutsideCaller } from './outside-callers.js';
import { classesPassedAt, notePassedClasses, enableClassRecording } from './port-messages.js';
import { registerSubscribers } from './subscribers.js';

/**
 * Returns the interpreter hooks for Symfony's container, Messenger and event dispatcher, Doctrine, and broker clients.
 * A hook returns null for code that it does not model. A member name that starts with `$` is a property; any other is a method.
 */
export function symfonyModel(project: SymfonyProject): Model {
  return {
    setup(state) {
      setProject(state, project);
      enableClassRecording(state);
    },
    specialForm(state, frame, fact) {
      if (fact.callee.kind !== 'name' || fact.callee.name !== SYNTAX.setProperty) return null;
      notePropertyChange(state, frame, fact);
      return UNKNOWN;
    },
    call(state, frame, target, call) {
      const invoked = invokeBundle(state, frame, call);
      if (invoked !== null) return invoked;
      if (target.kind === 'method') return callMethod(state, frame, target.receiver, call);
      if (target.kind === 'unknown') noteComputedCall(state, frame, call);
      if (target.kind === 'unknown') return callUntyped(state, frame, { object: target.object, className: null }, call);
      if (target.kind === 'special') return callWrapper(state, frame, target.special, call);
      if (target.kind !== 'export') return null;
      if (target.module === HANDLE_TRAIT) return handleThroughTrait(state, frame, frame.self, call);
      if (target.module === 'PhpAmqpLib\\Connection\\AMQPConnectionFactory') return libraryValue('amqplib-connection');
      return libraryTypeOf(target.module) === 'envelope' ? wrap(call.args[0] ?? UNKNOWN, call.args.slice(1)) : null;
    },
    enter(state, frame, fn, call) {
      const gap = fn.file === frame.file ? undefined : projectOf(state).gapOfFile(fn.file);
      if (gap !== undefined) frame.nodes.push(toDoubt(frame, call, 'write', gap));
      notePassedClasses(state, frame, call);
      return null;
    },
    finish: noteChangeToSelf,
    member: (_state, _frame, object, name) =>
      name.startsWith('$') || libraryTypeOf(object.module) === null ? null : { kind: 'method', object, name },
    unknownMember: (_state, _frame, object, name) => (name.startsWith('$') ? inheritedProperty(object, name) : null),
    construction: (_state, _frame, { kind, callee, args }) =>
      kind === 'library' && callee.kind === 'symbol'
        ? (constructEnvelope(callee.module, args) ?? constructNotification(callee.module, args))
        : null,
    inject(state, file, request) {
      if (request.kind !== 'declaration' || request.type?.kind !== 'reference') return null;
      const value = serviceValue(state, { file }, request.type.name);
      return value.kind === 'unknown' ? null : value;
    },
    injectArguments,
    entry: entryOf,
    runsAtEnd: (state, fn) => runsAtEnd(state, fn) || null,
    outsideCaller: findOutsideCaller,
    dispatches: dispatchesOf,
    conclude: registerSubscribers,
    passedClasses: classesPassedAt,
  };
}

/** Returns a property that a project class inherits from a library class, such as `$this->_em` in a repository, or null. */
function inheritedProperty(object: ExternalValue, name: string): Value | null {
  const type = libraryTypeOf(object.module);
  if ((type === 'repository' && name === '$_em') || (type === 'entity-manager' && name === '$wrapped'))
    return libraryValue('entity-manager');
  return type === 'controller' && name === '$container' ? libraryValue('container') : bundleMember(object, name);
}
