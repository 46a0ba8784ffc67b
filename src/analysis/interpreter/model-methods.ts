// Records the methods that a project adds to ORM models, so that their calls can be followed. A model's `extra` is its method table.
import type { TypeShape } from '../../adapters/type-shape.js';
import type { Expression } from '../../ir/facts.js';
import { externalOf, UNKNOWN, type ExternalValue, type Value } from '../domain/values.js';
import { functionKey } from '../symbols/keys.js';
import type { ClassRef } from '../symbols/program.js';
import { chainOf, externalBase } from './class-hierarchy.js';
import { handOver } from './closures.js';
import { asMethod } from './prototypes.js';
import type { InterpreterState } from './state.js';

/** Methods that the project adds to a library's models and schemas, keyed by model name or by the schema's allocation site. */
export type Methods = Map<string, Map<string, Value>>;

/** Model names by schema. The key is the identity of the schema's method table, which all values of that schema share. */
const modelsBySchema = new WeakMap<ReadonlyMap<string, Value>, ReadonlySet<string>>();

/** The names of the models that were made from a schema. */
export function modelsOf({ extra }: ExternalValue): readonly string[] {
  return extra === null ? [] : [...(modelsBySchema.get(extra) ?? [])];
}

/** Returns a model or schema with its shared method table, filled from the schemas among `schemas`: `model('Order', schema)`. */
export function withMethods(
  state: InterpreterState,
  value: ExternalValue,
  name: string | null,
  schemas: readonly Value[] = [],
): ExternalValue {
  const type = `${value.module}:${value.type}`;
  if (name === null || state.catalog.type(type)?.collects === undefined) return value; // the type takes no methods
  const key = `${type}#${name}`;
  const methods = state.modelMethods.get(key) ?? new Map<string, Value>();
  state.modelMethods.set(key, methods);
  for (const given of schemas) {
    if (given.kind === 'external' && given.module === value.module && given.extra !== null) {
      for (const [method, fn] of given.extra) methods.set(method, fn);
      modelsBySchema.set(given.extra, new Set(modelsBySchema.get(given.extra)).add(name));
    }
  }
  return { ...value, extra: methods };
}

/** Returns the model with the methods of an object literal, `Model.extend({ cancel() {…} })`; `this` in them is the model or its row. */
export function extended(
  state: InterpreterState,
  model: ExternalValue,
  literalMethods: readonly (readonly [string, Value])[],
): ExternalValue {
  // All references to the model share one method table.
  const methods = [...state.modelMethods.values()].find((each) => each === model.extra) ?? new Map(model.extra ?? []);
  const extendedModel = { ...model, extra: methods };
  for (const [name, each] of literalMethods) {
    methods.set(name, each);
    if (each.kind !== 'function' || each.scope !== null) continue;
    const { isArrow, classId } = state.program.functionFact(each.file, each.id);
    if (!isArrow && classId === null) state.owners.set(functionKey(each.file, each.id), extendedModel);
  }
  return extendedModel;
}

/** Records `schema.methods.rename = …`, `schema.statics = { … }`, `Order.place = …`, `Order.prototype.cancel = …`. Returns false for other assignments. */
export function noteMethodAssignment(
  state: InterpreterState,
  target: Extract<Expression, { kind: 'member' }>,
  value: Value,
  valueOf: (e: Expression) => Value,
): boolean {
  if (value.kind === 'object' && [...value.fields.values()].some(({ kind }) => kind === 'function'))
    return noteMethods(state, valueOf(target.object), { into: target.name, args: [value] });
  if (value.kind !== 'function') return false;
  const direct = valueOf(target.object);
  if (direct.kind === 'external') return addMethod(state, direct, '', target.name, value);
  if (target.object.kind !== 'member') return false;
  const owner = valueOf(target.object.object);
  return owner.kind === 'external' && addMethod(state, owner, target.object.name, target.name, value);
}

/** Records `{ rename() {…} }`, or a name and a function, under the owner's property `into`, such as `statics`. False if none was recorded. */
export function noteMethods(
  state: InterpreterState,
  owner: Value,
  { into, args: [first, second = UNKNOWN] }: { readonly into: string; readonly args: readonly Value[] },
): boolean {
  if (owner.kind !== 'external') return false;
  const given =
    first?.kind === 'string' ? [[first.value, second] as const] : first?.kind === 'object' ? [...first.fields] : [];
  return given.filter(([name, fn]) => fn.kind === 'function' && addMethod(state, owner, into, name, fn)).length > 0;
}

/** Used as the model name for methods that are added to every model: Prisma's `$allModels`. */
const EVERY = '*';

/** Records `close` of `prisma.$extends({ model: { order: { close } } })`. `anyMember` is the models' type; `extendsMembers` names the keys. */
export function noteClientExtension(
  { modelMethods }: InterpreterState,
  { anyMember, extendsMembers }: TypeShape,
  given: Value | undefined,
): void {
  const models = given?.kind === 'object' ? given.fields.get(extendsMembers?.property ?? '') : undefined;
  for (const [model, own] of models?.kind === 'object' ? models.fields : []) {
    const methods = modelMethods.getOrInsertComputed(
      `${anyMember}#${model === extendsMembers?.all ? EVERY : model}`,
      () => new Map<string, Value>(),
    );
    for (const [name, fn] of own.kind === 'object' ? own.fields : []) if (fn.kind === 'function') methods.set(name, fn);
  }
}

/** Returns the method of this name that the project added to a model, if any. */
export function findModelMethod(
  { modelMethods }: InterpreterState,
  { module, type, target }: ExternalValue,
  name: string,
): Value | undefined {
  return target === null
    ? undefined
    : (modelMethods.get(`${module}:${type}#${target}`)?.get(name) ??
        modelMethods.get(`${module}:${type}#${EVERY}`)?.get(name));
}

/** True for a model that was only looked up by name and may not exist yet: `mongoose.models.Order || mongoose.model('Order', schema)`. */
export function isOnlyNamed({ catalog }: InterpreterState, value: Value): boolean {
  return (
    value.kind === 'external' &&
    value.extra?.size === 0 &&
    value.isRow !== true &&
    catalog.type(`${value.module}:${value.type}`)?.collects !== undefined
  );
}

/** Records the methods of a class and its bases for `schema.loadClass(OrderMethods)`. */
export function noteClass(state: InterpreterState, owner: ExternalValue, given: Value | undefined): void {
  if (given?.kind !== 'class') return;
  for (const { file, id } of chainOf(state, given.ref).toReversed())
    for (const method of state.program.classFact({ file, id }).methods) {
      const { isAccessor, isStatic } = state.program.functionFact(file, method.id);
      if (!isAccessor)
        addMethod(state, owner, isStatic ? 'statics' : 'methods', method.name, {
          kind: 'function',
          file,
          id: method.id,
          self: UNKNOWN,
          scope: null,
        });
    }
}

/** Records `owner[through][name] = value`, or `owner[name]` if `into` is `''`. False unless the adapter's `collects` lists `into`. */
function addMethod(state: InterpreterState, owner: ExternalValue, into: string, name: string, value: Value): boolean {
  const self = state.catalog.type(`${owner.module}:${owner.type}`)?.collects?.[into]; // the type of `this` in the method
  const methods =
    self === undefined ? undefined : [...state.modelMethods.values()].find((each) => each === owner.extra);
  if (self === undefined || methods === undefined) return false;
  const receiver = externalOf(self, { target: owner.target, extra: methods });
  // A class method that is copied to a schema has the model as its receiver.
  const method =
    value.kind === 'function' &&
    value.self.kind === 'unknown' &&
    state.program.functionFact(value.file, value.id).classId !== null
      ? { ...value, self: receiver }
      : asMethod(state, value, receiver);
  methods.set(name, method);
  if (method.kind === 'function' && method.scope === null)
    state.owners.set(functionKey(method.file, method.id), method.self);
  handOver(state, [method]); // the library may call it at any time
  return true;
}

/** Returns the project's class for a model that an ORM looks up by name, `sequelize.models.order`. It may have its own methods. */
export function classOfModel(state: InterpreterState, type: string, name: string): ClassRef | null {
  const candidates = [name, name.replace(/^./, (first) => first.toUpperCase())].flatMap((each) =>
    state.program.classesNamed(each),
  );
  return (
    candidates.find((ref) => {
      const base = externalBase(state, ref);
      return base !== null && `${base.module}:${base.type}` === type;
    }) ?? null
  );
}
