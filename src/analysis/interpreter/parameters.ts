import type { BindingFact, Expression, ParameterFact } from '../../ir/facts.js';
import { besides } from '../domain/strings.js';
import {
  alternatives,
  mapAlternatives,
  orElse,
  UNDEFINED,
  union,
  UNKNOWN,
  type ExternalValue,
  type Value,
} from '../domain/values.js';
import { functionKey } from '../symbols/keys.js';
import { markConstant } from './constants.js';
import { evaluate } from './evaluate.js';
import { resolveMemberWithFallback } from './field-based.js';
import { decoratedParameter } from './parameter-decorators.js';
import type { Frame, InterpreterState } from './state.js';
import { collect, pushChoice } from './steps.js';
import type { Run } from './summaries.js';
import { isPlainUnknown, typeValue } from './typing.js';

/** Binds a parameter to its argument, or else to a framework's argument, its default, its decorator's value or its declared type. */
export function bindParameter(
  state: InterpreterState,
  frame: Frame,
  parameter: ParameterFact,
  run: Run,
  index: number,
): void {
  const declared = (): Value => {
    const type = typeValue(state, frame.file, parameter.type);
    return run.isEntry === true && type.kind === 'external' ? { ...type, isUncertain: true } : type; // an unknown caller may omit it
  };
  let value: Value;
  if (parameter.rest) value = { kind: 'array', items: restOf(run.args.slice(index)) ?? [declared()] };
  else {
    const given =
      run.args[index] ??
      (run.isEntry === true
        ? UNKNOWN
        : (state.handlers.get(functionKey(run.value.file, run.value.id))?.[index] ?? UNDEFINED));
    value = orDefault(state, frame, given, parameter.defaultValue);
    const decorated =
      given.kind === 'unknown' && parameter.decorators.length > 0
        ? decoratedParameter(state, frame.file, parameter)
        : UNKNOWN;
    if (decorated.kind !== 'unknown') value = decorated;
    else if (given.kind === 'unknown' || value.kind === 'unknown') value = preferDeclared(declared(), value);
    else if (value.kind === 'object' && parameter.type !== null && [...value.fields.values()].some(isPlainUnknown))
      value = withFieldsOf(value, declared());
    else if (value.kind === 'external' && parameter.type !== null && hasTypedMembers(state, value))
      value = withDeclared(value, declared());
  }
  bind(state, frame, parameter.binding, value);
}

/** More rest arguments than this are merged into one value. */
const MAX_REST_ITEMS = 8;

/** Returns the items of a rest parameter, or null if no argument is left for it. */
function restOf(args: readonly Value[]): Value[] | null {
  return args.length === 0 ? null : args.length > MAX_REST_ITEMS ? [union(...args)] : [...args];
}

/** Returns the value of the declared type if it is known, or else `value`. */
function preferDeclared(declared: Value, value: Value): Value {
  return declared.kind === 'unknown' && value.kind !== 'unknown' ? value : orElse(declared, value);
}

/** Applies a default value. If the argument is unknown, the default's effects are added as an optional branch. */
function orDefault(state: InterpreterState, frame: Frame, given: Value, defaultValue: Expression | null): Value {
  if (defaultValue === null || (given.kind !== 'undefined' && given.kind !== 'unknown')) return given;
  if (given.kind === 'undefined') return markConstant(state, frame, defaultValue, evaluate(state, frame, defaultValue));
  let fallback: Value = UNKNOWN;
  const body = collect(frame, () => {
    fallback = evaluate(state, frame, defaultValue);
  });
  if (body.length > 0) pushChoice(frame, [body, []]);
  const isDependency =
    DEPENDENCY_KINDS.has(fallback.kind) ||
    (fallback.kind === 'object' && [...fallback.fields.values()].some(({ kind }) => DEPENDENCY_KINDS.has(kind)));
  return isDependency ? fallback : besides(fallback, given); // plain data may also be whatever the caller passed
}

/** Kinds of injectable dependencies, `deps = { save, notify }`. A caller's replacement is assumed to behave like the default. */
const DEPENDENCY_KINDS: ReadonlySet<Value['kind']> = new Set([
  'external',
  'instance',
  'written',
  'function',
  'method',
  'namespace',
  'class',
]);

/** Fills an object's unknown fields from its declared type: `rename({ manager, id })`. */
function withFieldsOf(value: Extract<Value, { kind: 'object' }>, declared: Value): Value {
  if (declared.kind !== 'object') return value;
  const filled = [...declared.fields].filter(([name]) => isPlainUnknown(value.fields.get(name) ?? UNDEFINED));
  return filled.length === 0 ? value : { ...value, fields: new Map([...value.fields, ...filled]) };
}

/** True for a framework object, such as a context, whose members come from the parameter's declared type. */
function hasTypedMembers(state: InterpreterState, { module, type }: ExternalValue): boolean {
  return state.contextTypes.has(`${module}:${type}`) || state.catalog.type(`${module}:${type}`)?.typed !== undefined;
}

/** Adds the members of the declared type to a framework object. */
function withDeclared(value: ExternalValue, declared: Value): Value {
  if (declared.kind === 'instance') return declared;
  if (declared.kind === 'external' && declared.extra !== null) return { ...value, extra: declared.extra };
  return declared.kind === 'object' ? { ...value, extra: declared.fields } : value;
}

/** Declares the names of a binding in the frame's scope: `order`, `[first]` or `{ id, ...rest }`. */
export function bind(state: InterpreterState, frame: Frame, binding: BindingFact, given: Value): void {
  const value = orDefault(state, frame, given, binding.defaultValue ?? null);
  if (binding.kind === 'name') {
    frame.scope.names.set(binding.name, value);
    return;
  }
  if (binding.kind === 'array') {
    binding.items.forEach((item, index) => {
      const exact = alternatives(value).map((each) => itemAt(each, index));
      if (item?.isRest === true) bind(state, frame, item, value);
      else if (item !== null) bind(state, frame, item, exact.length === 1 ? (exact[0] as Value) : union(...exact));
    });
    return;
  }
  for (const { key, binding: inner } of binding.properties) {
    const field = key === null ? restOfObject(value) : fieldOf(state, frame, value, key);
    bind(state, frame, inner, field);
  }
}

/** Returns a list's item; a single item stands for all. Each part of a write's result, `const [result] = …`, stays marked as that result. */
export function itemAt(value: Value, index: number): Value {
  if (value.kind === 'written') return { ...value, of: itemAt(value.of, index) };
  if (value.kind !== 'array') return UNKNOWN;
  return (value.items.length > 1 ? value.items[index] : value.items[0]) ?? UNKNOWN;
}

/** Approximates `...rest` in an object pattern by the whole object. */
function restOfObject(value: Value): Value {
  return value.kind === 'object' || value.kind === 'instance' ? value : UNKNOWN;
}

function fieldOf(state: InterpreterState, frame: Frame, value: Value, key: string): Value {
  return mapAlternatives(value, (each) => resolveMemberWithFallback(state, frame, each, key));
}
