// Finds a field's value from the constructor, without running all of it. `heir` is the instance's class: `ref` or a subclass.
import type { Expression, Step } from '../../ir/facts.js';
import { allSteps, visitExpression, visitSteps } from '../../ir/visit.js';
import {
  alternatives,
  isTold,
  orElse,
  union,
  UNKNOWN,
  varying,
  type ExternalValue,
  type Value,
} from '../domain/values.js';
import { isMerge } from '../symbols/assignments.js';
import type { ClassRef, Program } from '../symbols/program.js';
import { inferConstructorArgument, isArgumentPassed, isArgumentOmitted } from './allocation-sites.js';
import { readKeyCopy } from './copied-by-key.js';
import { evaluate } from './evaluate.js';
import { instanceOf } from './instances.js';
import { memberValue } from './members.js';
import { injectedInto } from './model.js';
import { moduleFrame } from './modules.js';
import { bind } from './parameters.js';
import { functionRef, homeOf, type Frame, type InterpreterState } from './state.js';

/** Returns the value that a constructor gives a field: as a parameter property, by `this.name = …`, or by copying an object into `this`. */
export function constructorField(state: InterpreterState, ref: ClassRef, name: string, heir = ref): Value {
  const { constructorId } = state.program.classFact(ref);
  if (constructorId === null) return UNKNOWN;
  const fact = state.program.functionFact(ref.file, constructorId);
  const property = fact.parameters.findIndex(
    (parameter) => parameter.isField && parameter.binding.kind === 'name' && parameter.binding.name === name,
  );
  if (property >= 0) return constructorParameter(state, ref, property, heir);
  const steps = allSteps(fact.body);
  for (const [at, step] of steps.entries()) {
    const copy = readKeyCopy(state.program, ref.file, step);
    const assigned = step.kind === 'expression' ? putOnThis(step.expression, name) : null;
    const origin = copy?.target.kind === 'this' ? { value: copy.source, isWhole: true } : assigned;
    if (origin === null) continue;
    const home = homeOf(state, ref.file, fact);
    const frame: Frame = {
      ...moduleFrame(state, ref.file),
      ref: functionRef(state, ref.file, fact),
      home,
      self: instanceOf(heir),
    };
    const { names: used, variables } = usedBy(state.program, ref.file, origin.value, steps.slice(0, at));
    fact.parameters.forEach(({ binding }, index) => {
      if (binding.kind !== 'name' || used.has(binding.name))
        bind(state, frame, binding, constructorParameter(state, ref, index, heir));
    });
    for (const { binding, value } of variables)
      if (value !== null) bind(state, frame, binding, evaluate(state, frame, value));
    const value = evaluate(state, frame, origin.value);
    const field = origin.isWhole
      ? union(...alternatives(value).map((each) => memberValue(state, frame, each, name)))
      : value;
    if (isTold(field) || !origin.isWhole) return field;
  }
  return UNKNOWN;
}

/** Returns the names that an expression uses, closures included, and the earlier declarations that it needs: `const self = this`. */
function usedBy(
  program: Program,
  file: string,
  e: Expression,
  before: readonly Step[],
): { readonly names: ReadonlySet<string>; readonly variables: readonly Declared[] } {
  const names = new Set<string>();
  const add = (part: Expression): void => {
    if (part.kind === 'name') names.add(part.name);
    if (part.kind === 'function') visitSteps(program.functionFact(file, part.id).body, add);
  };
  visitExpression(e, add);
  const variables: Declared[] = [];
  for (const step of before.toReversed()) {
    if (step.kind !== 'declare' || (step.binding.kind === 'name' && !names.has(step.binding.name))) continue;
    variables.unshift(step);
    if (step.value !== null) visitExpression(step.value, add);
  }
  return { names, variables };
}

type Declared = Extract<Step, { kind: 'declare' }>;

/** Returns the source of `this.name = value`, or of `Object.assign(this, services)`. `isWhole`: the source is an object that has the field. */
function putOnThis(e: Expression, name: string): { readonly value: Expression; readonly isWhole: boolean } | null {
  if (e.kind === 'assign')
    return e.target.kind === 'member' && e.target.object.kind === 'this' && e.target.name === name
      ? { value: e.value, isWhole: false }
      : null;
  if (
    e.kind !== 'call' ||
    e.callee.kind !== 'member' ||
    !isMerge(e.callee.name) ||
    e.args[0]?.kind !== 'this' ||
    e.args[1] === undefined
  )
    return null;
  return { value: e.args[1], isWhole: true };
}

/** Returns the value of a constructor parameter: the injected one, or else the arguments at allocation sites. */
export function constructorParameter(state: InterpreterState, ref: ClassRef, index: number, heir = ref): Value {
  const { constructorId } = state.program.classFact(ref);
  const parameter =
    constructorId === null ? undefined : state.program.functionFact(ref.file, constructorId).parameters[index];
  if (parameter === undefined || constructorId === null) return UNKNOWN;
  const fromFramework = state.model.injectArguments(
    state,
    ref.file,
    state.program.functionFact(ref.file, constructorId),
  )?.[index];
  if (fromFramework !== undefined && fromFramework.kind !== 'unknown') return fromFramework;
  const inFile = (file: string, expression: Expression): Value =>
    evaluate(state, { ...moduleFrame(state, file), self: instanceOf(ref) }, expression);
  const injected = injectedInto(state, ref.file, parameter, inFile);
  const inferArgument = (): Value => inferConstructorArgument(state, ref, index, heir);
  if (
    injected.kind === 'external' &&
    injected.target === null &&
    parameter.type !== null &&
    parameter.type.args.length > 0
  )
    return { ...injected, target: targetOf(injected, inferArgument()) };
  if (injected.kind !== 'unknown' && injected.kind !== 'maker')
    return fillFromArguments(state, narrowToPassed(injected, inferArgument), inferArgument);
  const inferred = inferArgument();
  // A `maker` is a function known only by its type, so the actual argument is more precise.
  const passed = injected.kind === 'maker' && !isTold(inferred) ? injected : orElse(inferred, injected);
  if (parameter.defaultValue === null || (isTold(passed) && !isArgumentOmitted(state, ref, index))) return passed;
  // If some caller passes an unknown value, the default is only one possibility, and is marked as `varying`.
  const byDefault = inFile(ref.file, parameter.defaultValue);
  return isTold(passed)
    ? union(byDefault, passed)
    : orElse(isArgumentPassed(state, ref, index) ? varying(byDefault) : byDefault, passed);
}

/** Returns the table of a generic store, `Model<Entity>`, if all arguments passed for it have the same one: `super(orders)`. */
function targetOf({ module, type }: ExternalValue, passed: Value): string | null {
  const targets = new Set(
    alternatives(passed).map((each) =>
      each.kind === 'external' && each.module === module && each.type === type ? each.target : null,
    ),
  );
  const [only = null] = targets;
  return targets.size === 1 ? only : null;
}

/** Fills the unknown members of a declared type from the arguments passed: `constructor(parts: Parts)`. A library client replaces the type. */
export function fillFromArguments(state: InterpreterState, declared: Value, getPassed: () => Value): Value {
  if (declared.kind === 'array' && declared.items.every(({ kind }) => kind === 'unknown' || kind === 'maker'))
    return functionsAmong(getPassed()) ?? declared;
  if (declared.kind !== 'object') return declared;
  const all = alternatives(getPassed());
  const clients = all.filter(
    (each) => each.kind === 'external' && state.catalog.type(`${each.module}:${each.type}`) !== undefined,
  );
  if (clients.length > 0) return union(...clients);
  const fields = new Map(declared.fields);
  for (const each of all)
    for (const [name, field] of each.kind === 'object' ? each.fields : []) {
      const declaredField = declared.fields.get(name) ?? UNKNOWN;
      if (!isTold(field)) continue;
      fields.set(
        name,
        isTold(declaredField)
          ? fillFromArguments(state, declaredField, () => field)
          : union(fields.get(name) ?? UNKNOWN, field),
      );
    }
  return { ...declared, fields };
}

/** Returns the functions in array arguments, `new Bus([audit, forward])`, or null if there are none. */
function functionsAmong(lists: Value): Value | null {
  const items = alternatives(lists)
    .flatMap((each) => (each.kind === 'array' ? each.items.flatMap(alternatives) : []))
    .filter(({ kind }) => kind === 'function');
  return items.length === 0 ? null : { kind: 'array', items };
}

/** Narrows a type's implementations to those passed to the constructor: `new PlaceOrder(new StoredEvents(db))`. */
function narrowToPassed(allowed: Value, getPassed: () => Value): Value {
  const all = alternatives(allowed);
  if (all.length < 2 || !all.every((each) => each.kind === 'instance' && each.isGuess)) return allowed;
  const chosen = getPassed();
  const isAllowed = (value: Value): boolean =>
    value.kind === 'instance' &&
    all.some((each) => each.kind === 'instance' && each.ref.file === value.ref.file && each.ref.id === value.ref.id);
  return alternatives(chosen).every(isAllowed) ? chosen : allowed;
}
