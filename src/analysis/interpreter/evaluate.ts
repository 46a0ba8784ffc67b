// Evaluates expressions. `NOTHING` is a value that is certainly absent or false; `THERE` is one that is certainly present or true.
import { ANY_FIELD, EXPORTED, type Expression, type Range } from '../../ir/facts.js';
import { besides, concatenated, either, statementOf } from '../domain/strings.js';
import {
  alternatives,
  externalOf,
  isKnown,
  mapAlternatives,
  mayVary,
  MOST_ITEMS,
  Names,
  NOTHING,
  orElse,
  THERE,
  truthOf,
  UNDEFINED,
  union,
  UNKNOWN,
  varying,
  type ExternalValue,
  type FunctionValue,
  type Value,
} from '../domain/values.js';
import { functionKey } from '../symbols/keys.js';
import { runAccessor } from './accessors.js';
import { assign } from './assigning.js';
import { evaluateCall } from './calls.js';
import { pushSettled } from './chains.js';
import { handOver, makeFunction, noteUnrunClosure } from './closures.js';
import { anyOf, isObjectLike, spreadable } from './collections.js';
import { findExtraExport, ownExports } from './commonjs.js';
import { decideComparison } from './constants.js';
import { resolveMemberWithFallback } from './field-based.js';
import { namedByFolder } from './folder-names.js';
import { globalName, globalValue } from './globals.js';
import { indexValue } from './indexed.js';
import { methodOf } from './members.js';
import { overwrite } from './method-wrappers.js';
import { isOnlyNamed } from './model-methods.js';
import { moduleValue } from './modules.js';
import { newValue } from './new-values.js';
import { asMethod } from './prototypes.js';
import { awaitedValue } from './queries.js';
import { emptyWrite, PRESENCE_OPERATORS, withoutWrite } from './row-count-tests.js';
import { setByClosures } from './set-by-closures.js';
import { resolveCalledName } from './late-binding.js';
import { lateClass, widenPropertyDefault } from './php-members.js';
import type { Frame, InterpreterState } from './state.js';
import { filledByType, typeValue } from './typing.js';

/** Returns the abstract value of an expression, and appends its effects to the frame in execution order. */
export function evaluate(state: InterpreterState, frame: Frame, e: Expression): Value {
  switch (e.kind) {
    case 'name':
      return nameValue(state, frame, e.name);
    case 'this':
      return frame.self;
    case 'super':
      return frame.self;
    case 'number':
    case 'boolean':
      return UNKNOWN;
    case 'string':
      return e.isLate === true ? resolveCalledName(state, frame) : { kind: 'string', value: e.value };
    case 'template':
      return templateValue(state, frame, e);
    case 'member':
      return memberExpression(state, frame, e);
    case 'index':
      return indexValue(state, frame, e);
    case 'call':
      return evaluateCall(state, frame, e);
    case 'new':
      return newValue(state, frame, e);
    case 'object':
      return objectValue(state, frame, e);
    case 'array':
      return { kind: 'array', items: e.items.flatMap((item) => itemsIn(item, evaluate(state, frame, item))) };
    case 'function':
      return makeFunction(state, frame, e.id);
    case 'class':
      return { kind: 'class', ref: { file: frame.file, id: e.id } };
    case 'spread':
      return evaluate(state, frame, e.of);
    case 'await': {
      const operand = evaluate(state, frame, e.of);
      const value = state.model.await(state, frame, e.of, operand) ?? operand;
      pushSettled(frame, e.of);
      // `yield` and `yield*` are also `await` nodes, with `gives` set. A generator's result is the list of its items.
      if (e.gives !== undefined && isObjectLike(value))
        frame.returns.push({ kind: 'array', items: [e.gives === 'item' ? value : anyOf(value)] });
      // In the Effect library, `yield* Orders` asks for the service with that tag.
      return value.kind === 'class'
        ? (state.model.inject(state, frame.file, { kind: 'tag', ref: value.ref }) ?? value)
        : awaitedValue(state, value);
    }
    case 'choice':
      return choiceValue(state, frame, e);
    case 'assign':
      return assign(state, frame, e);
    case 'cast': {
      const value = evaluate(state, frame, e.of);
      const type = typeValue(state, frame.file, e.type);
      if (value === NOTHING) return value;
      if (value.kind === 'symbol') return orElse(type, value);
      return value.kind === 'unknown' || value.kind === 'undefined'
        ? type
        : filledByType(state, frame.file, value, e.type);
    }
    case 'other': {
      const parts = e.parts.map((part) => evaluate(state, frame, part));
      if (e.operator === ',') return parts.at(-1) ?? UNKNOWN;
      if (parts[0] === NOTHING || parts[0] === THERE) return presenceTestValue(e.operator, parts[0] === THERE);
      return e.operator === '+' && parts.length > 1 ? statementOf(parts) : UNKNOWN;
    }
  }
}

/** Evaluates `!audit` or `audit === undefined` for an operand known to be present or absent. */
function presenceTestValue(operator: string | undefined, isThere: boolean): Value {
  const sense = PRESENCE_OPERATORS.get(operator ?? '');
  return sense === undefined ? UNKNOWN : sense === isThere ? THERE : NOTHING;
}

/** Returns the items that an array element contributes: itself, or its contents if it is spread. */
function itemsIn({ kind }: Expression, value: Value): readonly Value[] {
  return kind !== 'spread'
    ? [value]
    : alternatives(value)
        .flatMap((each) => (each.kind === 'array' ? each.items : [each]))
        .slice(0, MOST_ITEMS);
}

/** Resolves a name: local scopes first, then the module, then globals. */
export function nameValue(state: InterpreterState, frame: Frame, name: string): Value {
  for (let scope: Frame['scope'] | null = frame.scope; scope !== null; scope = scope.parent) {
    const value = scope.names.get(name);
    if (
      // A closure may have assigned the variable by now.
      value?.kind === 'undefined' &&
      !scope.parameters.has(name) &&
      setByClosures(state.program.facts(frame.file)).has(name)
    )
      return UNKNOWN;
    if (value !== undefined) return orOfLibrary(state, name, value);
  }
  if (name === 'undefined') return UNDEFINED;
  if (name === 'arguments') return argumentsObject(frame);
  const value = moduleValue(state, frame.file, name);
  if (value.kind === 'unknown' && state.program.lookup(frame.file, name) === null && name !== EXPORTED) {
    const known = orOfLibrary(state, name, orElse(globalValue(state, frame.file, name), value));
    return isKnown(known) ? known : orElse(namedByFolder(state, frame.file, name), known);
  }
  return name === EXPORTED && (value.kind === 'unknown' || (value.kind === 'object' && value.fields.size === 0))
    ? ownExports(state, frame.file)
    : value;
}

/** Returns the value or, if it is unknown, the global or conventional parameter that an adapter declares. `module:*` is a whole package. */
function orOfLibrary({ catalog }: InterpreterState, name: string, value: Value): Value {
  const declared = isKnown(value) && value.kind !== 'undefined' ? undefined : catalog.variable(name);
  if (declared === undefined) return value;
  return declared.endsWith(':*')
    ? { kind: 'symbol', module: declared.slice(0, -':*'.length), name: '*' }
    : externalOf(declared);
}

/** Returns `arguments` of the nearest enclosing non-arrow function. */
function argumentsObject({ scope }: Frame): Value {
  for (let current: Frame['scope'] | null = scope; current !== null; current = current.parent)
    if (current.given !== undefined) return { kind: 'array', items: [...current.given] };
  return UNKNOWN;
}

function templateValue(state: InterpreterState, frame: Frame, e: Extract<Expression, { kind: 'template' }>): Value {
  const parts = e.parts.map((part) => evaluate(state, frame, part));
  const text = concatenated(parts);
  return !state.isJavaScript && parts.flatMap(alternatives).some(mayVary) ? mapAlternatives(text, varying) : text;
}

function memberExpression(state: InterpreterState, frame: Frame, e: Extract<Expression, { kind: 'member' }>): Value {
  if (e.object.kind === 'super') return superMember(state, frame, e);
  if (globalName(e) !== null) return globalValue(state, frame.file, e.name);
  if (e.name === EXPORTED && e.object.kind === 'name' && e.object.name === 'module')
    return ownExports(state, frame.file);
  const extraExport = findExtraExport(state, frame, e);
  if (extraExport !== null) return extraExport;
  const object = lateClass(frame, e) ?? evaluate(state, frame, e.object);
  const read = (value: Value): Value =>
    widenPropertyDefault(state, e, { object: value, value: resolveMemberWithFallback(state, frame, value, e.name) });
  return withAccessSite(frame, e, () => mapAlternatives(object, read));
}

/** Runs `read` with `at` as the current access site, so that a getter's call is recorded there. */
export function withAccessSite<T>(frame: Frame, at: Range, read: () => T): T {
  const outer = frame.at;
  frame.at = at;
  const value = read();
  frame.at = outer;
  return value;
}

function superMember(
  state: InterpreterState,
  frame: Frame,
  { name, ...at }: Extract<Expression, { kind: 'member' }>,
): Value {
  const base = frame.classRef === null ? null : state.program.baseOf(frame.classRef);
  if (base?.kind !== 'class') return UNKNOWN;
  const method = methodOf(state, base, name, frame.self.kind === 'class');
  if (method === null) return UNKNOWN;
  const fn: FunctionValue = { kind: 'function', ...method, self: frame.self, scope: null };
  return state.program.functionFact(method.file, method.id).isAccessor ? runAccessor(state, frame, fn, [], at) : fn;
}

/** A literal's id is the same string each time, so that keys need not hash it again. */
const objectIds = new WeakMap<Expression, string>();

/** Evaluates an object literal. If it spreads a library client, `{ ...db, pool }`, returns that client with the other fields as `extra`. */
function objectValue(state: InterpreterState, frame: Frame, e: Extract<Expression, { kind: 'object' }>): Value {
  const fields = new Map<string, Value>();
  const object: Value = {
    kind: 'object',
    fields,
    id: objectIds.getOrInsertComputed(e, () => `${frame.file}:${e.start}`),
  };
  let client: ExternalValue | null = null;
  for (const property of e.properties) {
    const key = property.key === undefined ? null : evaluate(state, frame, property.key);
    const evaluated =
      property.name === null && key === null
        ? spreadable(state, evaluate(state, frame, property.value))
        : evaluate(state, frame, property.value);
    if (
      // In a project that builds its own request context, a registered handler in an object escapes.
      state.contextTypes.size > 0 &&
      evaluated.kind === 'function' &&
      state.handlers.has(functionKey(evaluated.file, evaluated.id))
    )
      handOver(state, [evaluated]);
    const value = property.value.kind === 'function' ? bindToLiteral(state, evaluated, object) : evaluated;
    if (key !== null)
      fields.set(
        key.kind === 'string' ? key.value : ANY_FIELD,
        key.kind === 'string' ? value : union(fields.get(ANY_FIELD) ?? UNKNOWN, value),
      );
    else if (property.name !== null) fields.set(property.name, value);
    else if (isOneOfObjects(value))
      for (const [name, field] of fieldsOfAny(alternatives(value), fields))
        fields.set(name, overwrite(fields.get(name), field));
    else if (value.kind === 'external') client = value;
    else for (const [name, field] of fields) fields.set(name, isHandle(field) ? field : besides(field, UNKNOWN));
  }
  state.model.objectLiteral(state, frame, e, object);
  return client === null
    ? object
    : { ...client, extra: new Map([...(client.extra ?? []), ...ownMembers(state, fields)]) };
}

/** True for a client or a value bound to a transaction. A later spread is assumed not to overwrite it: `{ manager, ...input }`. */
function isHandle(value: Value): boolean {
  return alternatives(value).some(
    (each) =>
      (each.kind === 'external' && each.isRow !== true && each.sql === undefined) ||
      (each.kind === 'instance' && each.transaction.kind !== 'none'),
  );
}

function isOneOfObjects(value: Value): boolean {
  return alternatives(value).every(({ kind }) => kind === 'object');
}

/** Merges the fields of alternative spread objects. Where one lacks a field, the earlier value is used. */
function fieldsOfAny(objects: readonly Value[], before: ReadonlyMap<string, Value>): ReadonlyMap<string, Value> {
  const all = objects.flatMap((each) => (each.kind === 'object' ? [each.fields] : []));
  const [only] = all;
  if (only !== undefined && all.length === 1) return only;
  const names = new Set(all.flatMap((fields) => [...fields.keys()]));
  return new Map(
    [...names].map((name) => [name, union(...all.flatMap((fields) => fields.get(name) ?? before.get(name) ?? []))]),
  );
}

/** Returns the fields added to a spread client, `{ ...db, pool }`. Getters, `get insert() {…}`, are assumed to forward to it and are skipped. */
function ownMembers(
  state: InterpreterState,
  fields: ReadonlyMap<string, Value>,
): readonly (readonly [string, Value])[] {
  return [...fields].filter(
    ([, field]) => field.kind !== 'function' || !state.program.functionFact(field.file, field.id).isAccessor,
  );
}

/** Binds `this` in a method of an object literal to the object. */
function bindToLiteral(state: InterpreterState, value: Value, object: Value): Value {
  const method = value.kind === 'function' ? asMethod(state, { ...value, self: UNKNOWN }, object) : value;
  if (value.kind !== 'function' || method.kind !== 'function' || method.self.kind !== 'object') return value;
  if (method.scope === null) state.owners.set(functionKey(method.file, method.id), object);
  else noteUnrunClosure(state, method);
  return method;
}

/** Evaluates `Array.isArray(x) ? x : [x]`, narrowing `x` to arrays in the first branch and to the rest in the second. */
function narrowedChoice(
  state: InterpreterState,
  frame: Frame,
  { first, arms }: Extract<Expression, { kind: 'choice' }>,
): Value | null {
  const [tested] =
    first.kind === 'call' && first.callee.kind === 'member' && first.callee.name === 'isArray' ? first.args : [];
  const value = tested?.kind === 'name' ? nameValue(state, frame, tested.name) : UNKNOWN;
  if (
    tested?.kind !== 'name' ||
    arms.length !== 2 ||
    value.kind !== 'union' ||
    !value.of.some(({ kind }) => kind === 'array')
  )
    return null;
  const narrowedFrame = (isList: boolean): Frame => {
    const names = new Names([[tested.name, union(...value.of.filter(({ kind }) => (kind === 'array') === isList))]]);
    return { ...frame, scope: { ...frame.scope, parent: frame.scope, names } };
  };
  return union(...arms.map((arm, index) => evaluate(state, narrowedFrame(index === 0), arm)));
}

/** True for an empty default, as in `?? false`, `?? []` or `?? {}`. */
function isEmptyDefault(e: Expression): boolean {
  switch (e.kind) {
    case 'boolean':
    case 'string':
    case 'number':
      return !e.value;
    case 'array':
      return e.items.length === 0;
    case 'object':
      return e.properties.length === 0;
    case 'name':
      return e.name === 'undefined';
    default:
      return false;
  }
}

/** Evaluates `a ? b : c`, `a && b` (one arm), and `a || b` or `a ?? b` (`yieldsFirst`). Skips an arm that cannot run. */
function choiceValue(state: InterpreterState, frame: Frame, e: Extract<Expression, { kind: 'choice' }>): Value {
  const narrowed = e.yieldsFirst ? null : narrowedChoice(state, frame, e);
  if (narrowed !== null) return narrowed;
  const first = evaluate(state, frame, e.first);
  const truth = (e.yieldsFirst ? null : decideComparison(state, frame, e.first)) ?? truthOf(first);
  const chosen = (arm: Expression): Value =>
    mayVary(first) ? varying(evaluate(state, frame, arm)) : evaluate(state, frame, arm);
  if (e.yieldsFirst) {
    // `first || other`, `first ?? other`
    if (truth === true && !isOnlyNamed(state, first)) return first;
    const [other] = e.arms as [Expression];
    if (first === NOTHING && isEmptyDefault(other)) return first;
    return truth === false
      ? chosen(other)
      : either(first, branch(state, frame, { test: null, arms: [other], orNone: true }));
  }
  if (e.arms.length === 1)
    return truth === false ? first : branch(state, frame, { test: e.first, arms: e.arms, orNone: truth !== true });
  if (truth !== null) return chosen(e.arms[truth ? 0 : 1] as Expression);
  return branch(state, frame, { test: e.first, arms: e.arms, orNone: false });
}

/** Evaluates branches of which one runs, or none if `orNone`. The first runs when the test is true. */
function branch(
  state: InterpreterState,
  frame: Frame,
  {
    test,
    arms,
    orNone,
  }: { readonly test: Expression | null; readonly arms: readonly Expression[]; readonly orNone: boolean },
): Value {
  const outer = frame.nodes;
  const bodies = arms.map((arm) => {
    frame.nodes = [];
    const value = evaluate(state, frame, arm);
    return { value, nodes: frame.nodes };
  });
  frame.nodes = outer;
  if (bodies.some((body) => body.nodes.length > 0)) {
    // For a test such as `result.rowCount === 0`, marks the arm in which the write changed nothing.
    const empty = test === null ? null : emptyWrite(state, frame, test);
    frame.nodes.push({
      kind: 'choice',
      arms: [...bodies.map((body) => body.nodes), ...(orNone ? [[]] : [])].map((nodes, index) =>
        withoutWrite(empty, nodes, index === 0),
      ),
    });
  }
  return either(...bodies.map((body) => body.value));
}
