import { externalOf, NO_TRANSACTION, UNKNOWN, type ExternalValue, type Value } from '../../domain/values.js';
import { chainOf, externalBase } from '../../interpreter/class-hierarchy.js';
import { newInstance } from '../../interpreter/constructions.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import type { ClassRef } from '../../symbols/program.js';
import { isCalledOutbox } from '../bus/relays.js';
import { isNewEvent } from './stored-events.js';

/** Returns the entity that a repository or model yields, as in `orders.findOne(…)`. Unknown unless it has methods or is an active record. */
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
  // Without a project class, a model and its rows share one type. A class that only shares the model's name is ignored.
  const isModel = state.catalog.type(`${receiver.module}:${receiver.type}`)?.isEntity === true;
  if (ref !== null && (externalBase(state, ref)?.entity !== undefined || (!isModel && hasMethods(state, ref))))
    return newInstance(state, ref);
  return isModel ? { ...receiver, transaction: NO_TRANSACTION, isRow: true, isNew: false } : UNKNOWN;
}

function hasMethods(state: InterpreterState, ref: ClassRef): boolean {
  return chainOf(state, ref).some((each) => state.program.classFact(each).methods.length > 0);
}

/** Marks a newly constructed outbox row as new, so that any call that stores it counts as an insert. */
export function asNewRow<Made extends Value>({ program }: InterpreterState, made: Made): Made {
  const table =
    made.kind === 'instance' ? program.classFact(made.ref).name : made.kind === 'external' ? made.target : null;
  return isCalledOutbox(table ?? '') ? { ...made, isNew: true } : made;
}

/** Returns the entity from `create(…)`. If its class is unknown, as in a base repository, it may be an active record. For a plain row with an event's columns, returns the argument. */
export function createdValue(state: InterpreterState, frame: Frame, receiver: ExternalValue, fields: Value): Value {
  const entity = asNewRow(state, entityValue(state, frame, receiver, undefined));
  if (entity.kind === 'unknown' && receiver.target !== null && isNewEvent(receiver.target, [fields])) return fields;
  const creates = state.catalog.type(`${receiver.module}:${receiver.type}`)?.creates;
  const isKnown =
    receiver.entity !== undefined ||
    (receiver.target !== null && nearestClass(state, frame.file, receiver.target) !== null);
  return entity.kind !== 'unknown' || creates === undefined || isKnown
    ? entity
    : externalOf(creates, { target: receiver.target, isRow: true });
}

/** Returns the class of this name closest to `file`, since each service in a repository may define its own. */
function nearestClass(state: InterpreterState, file: string, name: string): ClassRef | null {
  const sharedDepth = (other: string): number => {
    const [a, b] = [file.split('/'), other.split('/')];
    if (other === file) return a.length;
    return a.findIndex((part, index) => part !== b[index]);
  };
  const [best] = state.program.classesNamed(name).toSorted((a, b) => sharedDepth(b.file) - sharedDepth(a.file));
  return best ?? null;
}
