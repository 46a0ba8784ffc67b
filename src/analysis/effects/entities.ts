import { newInstance } from '../run/constructions.js';
import { isCalledOutbox } from './relays.js';
import { isNewEvent } from './stored-events.js';
import { chainOf, externalBase } from '../values/heritage.js';
import type { Frame, Machine } from '../run/machine.js';
import type { ClassRef } from '../program/program.js';
import { externalOf, NO_TRANSACTION, UNKNOWN, type ExternalValue, type Value } from '../values/values.js';

/** An entity that a receiver is for, when its class has methods, or saves itself (active record); other entities are data, and unknown. */
export function entityValue(
  machine: Machine,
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
        : nearestClass(machine, frame.file, receiver.target));
  // Without a class of the project, a model and what it finds are described alike. One that happens to be called like the model is no such class.
  const isModel = machine.catalog.type(`${receiver.module}:${receiver.type}`)?.isEntity === true;
  if (ref !== null && (externalBase(machine, ref)?.entity !== undefined || (!isModel && hasMethods(machine, ref))))
    return newInstance(machine, ref);
  return isModel ? { ...receiver, transaction: NO_TRANSACTION, isRow: true, isNew: false } : UNKNOWN;
}

function hasMethods(machine: Machine, ref: ClassRef): boolean {
  return chainOf(machine, ref).some((each) => machine.program.classFact(each).methods.length > 0);
}

/** What the code has just made: of an outbox, a row that is new, whatever stores it. */
export function asNewRow<Made extends Value>({ program }: Machine, made: Made): Made {
  const table =
    made.kind === 'instance' ? program.classFact(made.ref).name : made.kind === 'external' ? made.target : null;
  return isCalledOutbox(table ?? '') ? { ...made, isNew: true } : made;
}

/** What `create` gives: an entity, which may save itself where nothing is known of its class, as in a base class of repositories. A new event is still what it was made of. */
export function createdValue(machine: Machine, frame: Frame, receiver: ExternalValue, given: Value): Value {
  const entity = asNewRow(machine, entityValue(machine, frame, receiver, undefined));
  if (entity.kind === 'unknown' && receiver.target !== null && isNewEvent(receiver.target, [given])) return given;
  const creates = machine.catalog.type(`${receiver.module}:${receiver.type}`)?.creates;
  const isKnown =
    receiver.entity !== undefined ||
    (receiver.target !== null && nearestClass(machine, frame.file, receiver.target) !== null);
  return entity.kind !== 'unknown' || creates === undefined || isKnown
    ? entity
    : externalOf(creates, { target: receiver.target, isRow: true });
}

/** The class of a name whose file lies nearest; services of a repository may each have their own. */
function nearestClass(machine: Machine, file: string, name: string): ClassRef | null {
  const folders = (other: string): number => {
    const [a, b] = [file.split('/'), other.split('/')];
    return a.findIndex((part, index) => part !== b[index]);
  };
  const [best] = machine.program.classesNamed(name).toSorted((a, b) => folders(b.file) - folders(a.file));
  return best ?? null;
}

/** The class that an ORM keeps under its name, `sequelize.models.order`: it may have methods of its own. */
export function classOfModel(machine: Machine, type: string, name: string): ClassRef | null {
  const called = [name, name.replace(/^./, (first) => first.toUpperCase())].flatMap((each) =>
    machine.program.classesNamed(each),
  );
  return (
    called.find((ref) => {
      const base = externalBase(machine, ref);
      return base !== null && `${base.module}:${base.type}` === type;
    }) ?? null
  );
}
