/** Looks up PHP classes, their ancestors, constants and attributes. Attributes are stored as decorators in the facts. */
import { oncePerObject } from '../../../core/memo.js';
import type { ClassFact, DecoratorFact, Expression, FieldFact } from '../../../ir/facts.js';
import { instanceOf } from '../../interpreter/instances.js';
import type { InstanceValue } from '../../domain/values.js';
import type { InterpreterState } from '../../interpreter/state.js';
import type { ClassRef, Program } from '../../symbols/program.js';

/** A class itself, or a class, interface or trait that it extends, implements or uses. */
export interface Ancestor {
  readonly name: string;
  /** Null if it is not in the project. */
  readonly declaration: {
    readonly file: string;
    readonly attributes: readonly DecoratorFact[];
    readonly constants: readonly FieldFact[];
  } | null;
}

export function nameOf({ program }: InterpreterState, ref: ClassRef): string {
  return program.classFact(ref).qualifiedName ?? '';
}

/** Returns the project's class of a fully qualified name, as seen from a file. */
export function findClass({ program }: InterpreterState, file: string, name: string): ClassRef | null {
  const symbol = program.exportOfModule(file, name, name);
  return symbol?.kind === 'class' ? { file: symbol.file, id: symbol.id } : null;
}

export function findInstance(state: InterpreterState, file: string, name: string): InstanceValue | null {
  const ref = findClass(state, file, name);
  return ref === null ? null : instanceOf(ref);
}

/** The classes of the project that can be instantiated. */
export const concreteClassesOf = oncePerObject(({ files }: Program): readonly ClassRef[] =>
  [...files.values()].flatMap(({ file, classes }) =>
    classes.filter(({ isAbstract }) => !isAbstract).map(({ id }) => ({ file, id })),
  ),
);

const ancestries = oncePerObject((_program: Program) => new Map<ClassFact, ReadonlyMap<string, Ancestor>>());

/** Returns a class and its base classes, traits and interfaces, by name, nearest first. */
export function ancestorsOf({ program }: InterpreterState, ref: ClassRef): ReadonlyMap<string, Ancestor> {
  const fact = program.classFact(ref);
  return ancestries(program).getOrInsertComputed(fact, () => {
    const found = new Map<string, Ancestor>();
    const declaration = { file: ref.file, attributes: fact.decorators, constants: fact.fields };
    found.set(fact.qualifiedName ?? '', { name: fact.qualifiedName ?? '', declaration });
    for (const name of parentNames(fact)) addAncestors(program, found, { file: ref.file, name });
    return found;
  });
}

const descendants = oncePerObject((_program: Program) => new Map<string, readonly ClassRef[]>());

/** Returns the concrete classes that extend, implement or use a class, interface or trait. */
export function findDescendants(state: InterpreterState, name: string): readonly ClassRef[] {
  return descendants(state.program).getOrInsertComputed(name, () =>
    concreteClassesOf(state.program).filter((ref) => nameOf(state, ref) !== name && ancestorsOf(state, ref).has(name)),
  );
}

/** Like `ancestorsOf`, for a class or interface given by name. */
export function ancestorsByName(
  { program }: InterpreterState,
  file: string,
  name: string,
): ReadonlyMap<string, Ancestor> {
  const found = new Map<string, Ancestor>();
  addAncestors(program, found, { file, name });
  return found;
}

function parentNames({ base, traits = [], interfaces }: ClassFact): readonly string[] {
  const classes = [base, ...traits].flatMap((each) => (each?.kind === 'name' ? each.name : []));
  return [...classes, ...interfaces.map(({ name }) => name)];
}

function addAncestors(
  program: Program,
  found: Map<string, Ancestor>,
  { file, name }: { file: string; name: string },
): void {
  if (found.has(name)) return;
  const symbol = program.exportOfModule(file, name, name);
  const cls = symbol?.kind === 'class' ? program.classFact(symbol) : undefined;
  const iface = symbol?.kind === 'interface' ? program.interfaceFact(symbol.file, name) : undefined;
  if (symbol === null || symbol.kind === 'external') {
    found.set(name, { name, declaration: null });
    return;
  }
  const attributes = cls?.decorators ?? iface?.decorators ?? [];
  found.set(name, {
    name,
    declaration: { file: symbol.file, attributes, constants: cls?.fields ?? iface?.constants ?? [] },
  });
  const parents = cls === undefined ? (iface?.bases ?? []).map((base) => base.name) : parentNames(cls);
  for (const each of parents) addAncestors(program, found, { file: symbol.file, name: each });
}

/** Constants may refer to each other, even in a cycle. */
const MAX_CONSTANT_DEPTH = 8;

/** Returns the string of a literal, a class constant or their concatenation. A library's constant is `Class::NAME`, since its value is not known. */
export function constantText(
  state: InterpreterState,
  file: string,
  e: Expression | undefined,
  depth = 0,
): string | null {
  if (e?.kind === 'string') return e.value;
  if (e?.kind === 'template') {
    const parts = e.parts.map((part) => constantText(state, file, part, depth + 1));
    return parts.includes(null) ? null : parts.join('');
  }
  if (e?.kind !== 'member' || e.object.kind !== 'name' || e.object.name.startsWith('$') || depth > MAX_CONSTANT_DEPTH)
    return null;
  for (const { declaration } of ancestorsByName(state, file, e.object.name).values()) {
    const value = declaration?.constants.find(({ name, isStatic }) => isStatic && name === e.name)?.value;
    if (declaration !== null && value != null) return constantText(state, declaration.file, value, depth + 1);
  }
  return `${e.object.name}::${e.name}`;
}

/** Returns the expression that a class constant of the project is defined as, or `e` itself if it is no such constant. */
export function constantValue(
  state: InterpreterState,
  file: string,
  e: Expression | undefined,
  depth = 0,
): Expression | undefined {
  if (
    e?.kind !== 'member' ||
    e.object.kind !== 'name' ||
    `${e.object.name}${e.name}`.includes('$') ||
    depth > MAX_CONSTANT_DEPTH
  )
    return e;
  for (const { declaration } of ancestorsByName(state, file, e.object.name).values()) {
    const value = declaration?.constants.find(({ name, isStatic }) => isStatic && name === e.name)?.value;
    if (declaration !== null && value != null) return constantValue(state, declaration.file, value, depth + 1);
  }
  return e;
}

/** Returns an attribute's argument, given by name or at a position. Named arguments are stored as one trailing object. */
export function attributeArgument({ args }: DecoratorFact, name: string, position: number): Expression | undefined {
  const last = args.at(-1);
  const named = last?.kind === 'object' ? last.properties.find((each) => each.name === name)?.value : undefined;
  return named ?? (args[position]?.kind === 'object' ? undefined : args[position]);
}
