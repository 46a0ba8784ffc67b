/** Finds the names of the entities whose writes fire an ORM hook. An empty list means any entity. */
import { allSteps } from '../../../ir/visit.js';
import type { ExternalValue } from '../../domain/values.js';
import { methodOf } from '../../interpreter/members.js';
import { modelsOf } from '../../interpreter/model-methods.js';
import type { InterpreterState } from '../../interpreter/state.js';
import type { ClassRef } from '../../symbols/program.js';

/** Returns the names of an entity class and its subclasses, which inherit its hooks. */
export function entitiesOfClass({ program }: InterpreterState, ref: ClassRef): readonly string[] {
  return program.concreteClasses({ kind: 'class', ...ref }).flatMap((cls) => program.classFact(cls).name ?? []);
}

/** Returns the entities named by a subscriber's method: `listenTo() { return Order; }`. */
export function entitiesOfSubscriber(
  state: InterpreterState,
  ref: ClassRef,
  method: string | undefined,
): readonly string[] {
  const found = method === undefined ? null : methodOf(state, ref, method);
  if (found === null) return [];
  return allSteps(state.program.functionFact(found.file, found.id).body)
    .flatMap((step) => (step.kind === 'return' ? (step.value ?? []) : []))
    .flatMap((value) => (value.kind === 'array' ? value.items : [value]))
    .flatMap((entity) => {
      if (entity.kind === 'string') return [entity.value];
      if (entity.kind !== 'name') return [];
      const symbol = state.program.lookup(found.file, entity.name);
      return symbol?.kind === 'class' ? entitiesOfClass(state, symbol) : [entity.name];
    });
}

/** Returns the entities of the models and schemas that a hook is registered on. `heir` is a project class that extends a library's model. */
export function entitiesOfOwners(
  state: InterpreterState,
  owners: readonly (ExternalValue | string | null)[],
): readonly string[] {
  const perOwner = owners.map((owner): readonly string[] => {
    if (owner === null) return [];
    if (typeof owner === 'string') return [owner];
    if (owner.heir !== undefined) return entitiesOfClass(state, owner.heir);
    return [...(owner.target === null ? [] : [owner.target]), ...modelsOf(owner)];
  });
  return perOwner.some((entities) => entities.length === 0) ? [] : perOwner.flat();
}
