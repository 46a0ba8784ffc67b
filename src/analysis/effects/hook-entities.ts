/** The entities whose writes fire a hook. An empty list stands for all, or for ones that are not known. */
import { methodOf } from '../values/members.js';
import { modelsOf } from '../values/methods.js';
import type { ClassRef } from '../program/program.js';
import type { Machine } from '../run/machine.js';
import type { ExternalValue } from '../values/values.js';
import { allSteps } from '../walk-expressions.js';

/** An entity class and its subclasses, which inherit its hooks. */
export function entitiesOfClass({ program }: Machine, ref: ClassRef): readonly string[] {
  return program.concreteClasses({ kind: 'class', ...ref }).flatMap((cls) => program.classFact(cls).name ?? []);
}

/** The entities that a method of a subscriber returns: `listenTo() { return Order; }`. */
export function entitiesOfSubscriber(machine: Machine, ref: ClassRef, method: string | undefined): readonly string[] {
  const found = method === undefined ? null : methodOf(machine, ref, method);
  if (found === null) return [];
  return allSteps(machine.program.functionFact(found.file, found.id).body)
    .flatMap((step) => (step.kind === 'return' ? (step.value ?? []) : []))
    .flatMap((value) => (value.kind === 'array' ? value.items : [value]))
    .flatMap((entity) => {
      if (entity.kind === 'string') return [entity.value];
      if (entity.kind !== 'name') return [];
      const symbol = machine.program.lookup(found.file, entity.name);
      return symbol?.kind === 'class' ? entitiesOfClass(machine, symbol) : [entity.name];
    });
}

/** The entities of the models and schemas that a hook was registered on. */
export function entitiesOfOwners(
  machine: Machine,
  owners: readonly (ExternalValue | string | null)[],
): readonly string[] {
  const each = owners.map((owner): readonly string[] => {
    if (owner === null) return [];
    if (typeof owner === 'string') return [owner];
    if (owner.heir !== undefined) return entitiesOfClass(machine, owner.heir);
    return [...(owner.target === null ? [] : [owner.target]), ...modelsOf(owner)];
  });
  return each.some((entities) => entities.length === 0) ? [] : each.flat();
}
