import { externalOf, NO_TRANSACTION, UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import { chainOf, externalBase } from '../../interpreter/class-hierarchy.js';
import { newInstance } from '../../interpreter/constructions.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import type { ClassRef } from '../../symbols/program.js';
import { isCalledOutbox } from '../bus/relays.js';
import { isNewEvent } from './stored-events.js';

/** An entity that a receiver is for, when its class has methods, or saves itself (active record); other entities are data, and unknown. */
export function entityValue(
  state: InterpreterState,
  frame: Frame,
  receiver: ExternalValue,
  argument: Value | undefined,
): Value {
  const ref =
    receiver.entity ??
    (argument?.kind === 'class'
      ? argument.ref
      : receiver.target === null
        ? null
        : nearestClass(state, frame.file, receiver.target));
  // Without a class of the project, a model and what it finds are described alike. One that happens to be called like the model is no such class.
  const isModel = state.catalog.type(`${receiver.module}:${receiver.type}`)?.isEntity === true;
  if (ref !== null && (externalBase(state, ref)?.entity !== undefined || (!isModel && hasMethods(state, ref))))
    return newInstance(state, ref);
  return isModel ? { ...receiver, transaction: NO_TRANSACTION, isRow: true, isNew: false } : UNKNOWN;
}

function hasMethods(state: InterpreterState, ref: ClassRef): boolean {
  return chainOf(state, ref).some((each) => state.program.classFact(each).methods.length > 0);
}

/** What the code has just made: of an outbox, a row that is new, whatever stores it. */
export function asNewRow<Made extends Value>({ program }: InterpreterState, made: Made): Made {
  const table =
    made.kind === 'instance' ? program.classFact(made.ref).name : made.kind === 'external' ? made.target : null;
  return isCalledOutbox(table ?? '') ? { ...made, isNew: true } : made;
}

/** What `create` gives: an entity, which may save itself where nothing is known of its class, as in a base class of repositories. A new event is still what it was made of. */
export function createdValue(state: InterpreterState, frame: Frame, receiver: ExternalValue, given: Value): Value {
  const entity = asNewRow(state, entityValue(state, frame, receiver, undefined));
  if (entity.kind === 'unknown' && receiver.target !== null && isNewEvent(receiver.target, [given])) return given;
  const creates = state.catalog.type(`${receiver.module}:${receiver.type}`)?.creates;
  const isKnown =
    receiver.entity !== undefined ||
    (receiver.target !== null && nearestClass(state, frame.file, receiver.target) !== null);
  return entity.kind !== 'unknown' || creates === undefined || isKnown
    ? entity
    : externalOf(creates, { target: receiver.target, isRow: true });
}

/** The class of a name whose file lies nearest; services of a repository may each have their own. */
function nearestClass(state: InterpreterState, file: string, name: string): ClassRef | null {
  const folders = (other: string): number => {
    const [a, b] = [file.split('/'), other.split('/')];
    return a.findIndex((part, index) => part !== b[index]);
  };
  const [best] = state.program.classesNamed(name).toSorted((a, b) => folders(b.file) - folders(a.file));
  return best ?? null;
}
