import type { ClassFact, Expression, FieldFact, FunctionFact, Step } from '../../ir/facts.js';
import { dotted } from '../../ir/visit.js';

/** What a file declares, before the classes in it that are written as functions are known. */
interface Declared {
  readonly top: readonly Step[];
  readonly functions: FunctionFact[];
  readonly classes: ClassFact[];
  readonly declarations: Record<string, { kind: 'function' | 'class'; id: number }>;
}

/** What statements say of the prototype of a constructor, or of a class. */
interface Prototype {
  readonly members: { readonly name: string; readonly value: Expression; readonly isStatic: boolean }[];
  base: Expression | null;
}

/** Makes classes of functions that are written as such, `Order.prototype.place = …`, `util.inherits(Order, Base)`; classes get what is added to them. */
export function addConstructors(declared: Declared): void {
  for (const [name, prototype] of prototypesOf(declared.top)) {
    const cls = classOf(declared, name);
    if (cls === null) continue;
    const methods = [...cls.methods];
    const fields = [...cls.fields];
    for (const member of prototype.members) {
      const id = member.value.kind === 'function' ? member.value.id : null;
      const fact = id === null ? undefined : declared.functions[id];
      if (id === null || fact === undefined || fact.isArrow || fact.classId !== null) fields.push(fieldOf(member));
      else {
        declared.functions[id] = {
          ...fact,
          name: fact.name ?? member.name,
          classId: cls.id,
          isStatic: member.isStatic,
        };
        methods.push({ name: member.name, id });
      }
    }
    declared.classes[cls.id] = { ...cls, base: cls.base ?? prototype.base, methods, fields };
  }
}

function fieldOf({ name, value, isStatic }: Prototype['members'][number]): FieldFact {
  return { name, value, isStatic, type: null, decorators: [] };
}

/** The class of a name, made of the function of that name where there is none. */
function classOf({ top, functions, classes, declarations }: Declared, name: string): ClassFact | null {
  const known = declarations[name];
  const id = known?.id ?? declaredFunction(top, name);
  if (known?.kind === 'class') return classes[known.id] ?? null;
  const fact = id === null ? undefined : functions[id];
  if (id === null || fact === undefined || fact.isArrow) return null;
  const cls: ClassFact = {
    id: classes.length,
    name,
    line: fact.line,
    start: fact.start,
    end: fact.end,
    isAbstract: false,
    typeParameters: [],
    base: null,
    baseArgs: [],
    interfaces: [],
    decorators: [],
    fields: [],
    methods: [],
    constructorId: id,
  };
  classes.push(cls);
  functions[id] = { ...fact, name: 'constructor', classId: cls.id };
  declarations[name] = { kind: 'class', id: cls.id };
  return cls;
}

/** Id of the function that a variable is declared as: `const Order = function (bus) { … }`. */
function declaredFunction(top: readonly Step[], name: string): number | null {
  const step = top.find((one) => one.kind === 'declare' && one.binding.kind === 'name' && one.binding.name === name);
  return step?.kind === 'declare' && step.value?.kind === 'function' ? step.value.id : null;
}

function prototypesOf(top: readonly Step[]): Map<string, Prototype> {
  const found = new Map<string, Prototype>();
  const statics: Prototype['members'][number][] = [];
  const owners: string[] = [];
  const of = (name: string): Prototype => {
    const prototype = found.get(name) ?? { members: [], base: null };
    found.set(name, prototype);
    return prototype;
  };
  for (const step of top) {
    if (step.kind !== 'expression') continue;
    const { expression: e } = step;
    if (e.kind === 'call') noteCall({ ...e, args: e.args.map((arg) => objectBehind(top, arg)) }, of);
    if (e.kind !== 'assign' || e.target.kind !== 'member') continue;
    const owner = prototypeName(e.target.object);
    if (owner !== null && e.target.name === '__proto__') of(owner).base = prototypeOf(e.value);
    else if (owner !== null) of(owner).members.push({ name: e.target.name, value: e.value, isStatic: false });
    else if (e.target.object.kind === 'name' && e.target.name === 'prototype')
      noteWhole(of(e.target.object.name), e.value);
    else if (e.target.object.kind === 'name') {
      owners.push(e.target.object.name);
      statics.push({ name: e.target.name, value: e.value, isStatic: true });
    }
  }
  statics.forEach((member, index) => found.get(owners[index] as string)?.members.push(member));
  return found;
}

/** `Order.prototype = { place: … }`, `= Object.create(Base.prototype)`, `= new Base()`. */
function noteWhole(prototype: Prototype, value: Expression): void {
  if (value.kind === 'object') prototype.members.push(...membersOf(value));
  else if (value.kind === 'new') prototype.base = value.callee;
  else if (value.kind === 'call' && dotted(value.callee) === 'Object.create' && value.args[0] !== undefined)
    prototype.base = prototypeOf(value.args[0]);
}

/** `util.inherits(Order, Base)`, `Object.setPrototypeOf(Order.prototype, Base.prototype)`, `Object.assign(Order.prototype, { place: … })`. */
function noteCall(
  { callee, args: [first, ...rest] }: Extract<Expression, { kind: 'call' }>,
  of: (name: string) => Prototype,
): void {
  const name = dotted(callee);
  const last = rest[0];
  if (name === null || first === undefined || last === undefined) return;
  if (/^(?:\w+\.)?inherits$/.test(name) && first.kind === 'name') of(first.name).base = last;
  const owner = prototypeName(first);
  if (owner === null) return;
  if (name === 'Object.setPrototypeOf') of(owner).base = prototypeOf(last);
  if (!/^(?:\w+\.)?(?:assign|extend)$/.test(name)) return;
  for (const given of rest) {
    const base = prototypeOf(given);
    if (given.kind === 'object') of(owner).members.push(...membersOf(given));
    else if (base !== null) of(owner).base ??= base;
  }
}

/** What a variable of the module holds, where that is an object: `Object.assign(Order.prototype, methods)`. */
function objectBehind(top: readonly Step[], e: Expression): Expression {
  const step =
    e.kind === 'name'
      ? top.find((one) => one.kind === 'declare' && one.binding.kind === 'name' && one.binding.name === e.name)
      : undefined;
  return step?.kind === 'declare' && step.value?.kind === 'object' ? step.value : e;
}

function membersOf({ properties }: Extract<Expression, { kind: 'object' }>): Prototype['members'] {
  return properties.flatMap(({ name, value }) => (name === null ? [] : [{ name, value, isStatic: false }]));
}

/** `Order` of `Order.prototype`. */
function prototypeName(e: Expression): string | null {
  const of = prototypeOf(e);
  return of?.kind === 'name' ? of.name : null;
}

function prototypeOf(e: Expression): Expression | null {
  return e.kind === 'member' && e.name === 'prototype' ? e.object : null;
}
