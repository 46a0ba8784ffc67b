/** Detects changes to Doctrine entities. A change is "staged": it reaches the database only at the next flush. */
import { QUERY_SETTER } from '../../../adapters/symfony-bundles.js';
import { oncePerObject } from '../../../core/memo.js';
import { SYNTAX } from '../../../ir/php.js';
import type { CallFact, Expression, FunctionFact, Range } from '../../../ir/facts.js';
import { visitSteps } from '../../../ir/visit.js';
import { hasKind, kindsIn, type Node, type StagedEffect } from '../../domain/effects.js';
import { alternatives, type Value } from '../../domain/values.js';
import { chainOf, externalBase } from '../../interpreter/class-hierarchy.js';
import { nameValue } from '../../interpreter/evaluate.js';
import { instanceOf } from '../../interpreter/instances.js';
import { lineAt, type Frame, type InterpreterState } from '../../interpreter/state.js';
import { spanOf } from '../../symbols/keys.js';
import { ancestorsOf, concreteClassesOf, nameOf } from '../php/classes.js';
import { projectOf } from './application.js';
import { toWrite } from './effects.js';

const MAPPING = /^Doctrine\\ORM\\Mapping\\(?:Entity|MappedSuperclass)$/;

/** Returns the class name of a value that may be a Doctrine entity, or null. */
export function entityNameOf(state: InterpreterState, value: Value): string | null {
  for (const each of alternatives(value)) {
    if (each.kind !== 'instance') continue;
    for (const { name, declaration } of ancestorsOf(state, each.ref).values())
      if (
        projectOf(state).mappedClasses.has(name) ||
        declaration?.attributes.some((attribute) => MAPPING.test(attribute.name)) === true
      )
        return nameOf(state, each.ref);
  }
  return null;
}

/** The method names of all entities. Null if the set may be incomplete, as when a package defines an entity or part of one. */
const entityMethodsOf = oncePerObject((state: InterpreterState): ReadonlySet<string> | null => {
  const entities = concreteClassesOf(state.program).filter((ref) => entityNameOf(state, instanceOf(ref)) !== null);
  const classes = entities
    .flatMap((ref) => chainOf(state, ref))
    .map((ref) => ({ ...state.program.classFact(ref), file: ref.file }));
  const hasForeignTrait = classes.some(({ file, traits = [] }) =>
    traits.some((trait) => state.program.classBehind(file, trait)?.kind !== 'class'),
  );
  if (entities.length === 0 || hasForeignTrait || entities.some((ref) => externalBase(state, ref) !== null))
    return null;
  const names = new Set(classes.flatMap(({ methods }) => methods.map(({ name }) => name.toLowerCase())));
  return names.has('__call') ? null : names;
});

/** Whether a method of an object whose class is unknown may be the setter of an entity. */
export function mayBeEntitySetter(state: InterpreterState, method: string): boolean {
  return (
    /^set[A-Z]/.test(method) &&
    !QUERY_SETTER.test(method) &&
    entityMethodsOf(state)?.has(method.toLowerCase()) !== false
  );
}

/** Returns a change that the next flush writes. Inside a transaction that ends with a flush, it counts as the write. */
export function toStaged(
  state: InterpreterState,
  frame: Frame,
  at: Range,
  change: { operation: string; entity: string | null },
): StagedEffect {
  const site = { span: spanOf(frame.file, at), line: lineAt(state, frame.file, at.start), awaited: true } as const;
  return {
    kind: 'staged',
    ...site,
    orm: 'doctrine',
    write: { ...toWrite(site, change.operation, change.entity), isStaged: true },
  };
}

/** Adds a staged change for `$order->status = …` if `$order` is an entity. The IR has this as a call with `$order` as argument. */
export function notePropertyChange(state: InterpreterState, frame: Frame, fact: CallFact): void {
  const [object] = fact.args;
  const entity = object?.kind === 'name' ? entityNameOf(state, nameValue(state, frame, object.name)) : null;
  if (entity !== null) frame.nodes.push(toStaged(state, frame, fact, { operation: 'update', entity }));
}

/** Adds a staged change at the start of an entity's method that modifies its properties, as in `$this->status = 'paid'`. */
export function noteChangeToSelf(state: InterpreterState, frame: Frame, fact: FunctionFact): void {
  const change = fact.classId === null || fact.name === '__construct' ? null : firstChangeIn(fact);
  const entity = change === null ? null : entityNameOf(state, frame.self);
  if (change !== null && entity !== null)
    frame.nodes.unshift(toStaged(state, frame, change, { operation: 'update', entity }));
}

/** Returns a method's first `$this->a = …`, `$this->a[] = …`, `$this->a->add(…)` or `$this->a++`, or null. */
const firstChangeIn = oncePerObject(({ body }: FunctionFact): Range | null => {
  const isThisProperty = (e: Expression | undefined): boolean => e?.kind === 'member' && e.object.kind === 'this';
  const changes: Range[] = [];
  visitSteps(body, (e) => {
    // `$this->events = []` does not count: that is how an aggregate releases its domain events.
    const isSet =
      e.kind === 'assign' && isThisProperty(e.target) && !(e.value.kind === 'array' && e.value.items.length === 0);
    const isAppended =
      e.kind === 'call' && e.callee.kind === 'name' && e.callee.name === SYNTAX.append && isThisProperty(e.args[0]);
    const changesCollection =
      e.kind === 'call' &&
      e.callee.kind === 'member' &&
      isThisProperty(e.callee.object) &&
      /^(?:add|removeElement|remove|clear|set)$/.test(e.callee.name);
    const isIncrement =
      e.kind === 'other' && (e.operator === '++' || e.operator === '--') && isThisProperty(e.parts[0]);
    if (isSet || isAppended || changesCollection || isIncrement) changes.push(e);
  });
  return changes.toSorted((a, b) => a.start - b.start)[0] ?? null;
});

/** True if the effects include a staged change or a write. */
export function touchesEntities(nodes: readonly Node[]): boolean {
  const kinds = kindsIn(nodes);
  return hasKind(kinds, 'staged') || hasKind(kinds, 'write');
}
