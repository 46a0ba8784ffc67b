import { UNKNOWN, type Value } from '../domain/values.js';
import type { ClassRef, Symbol } from '../symbols/program.js';
import { chainOf } from './class-hierarchy.js';
import type { InterpreterState } from './state.js';
import { typeValue } from './typing.js';

/** How many levels of interface inheritance are followed. */
const DEEPEST = 3;

/** Returns a method's return type as declared by the class, its bases or its interfaces: `abstract find(id: string): Promise<Order>`. */
export function promisedResult(state: InterpreterState, ref: ClassRef, method: string): Value {
  for (const cls of chainOf(state, ref)) {
    const own = returnTypeInClass(state, cls, method);
    if (own.kind !== 'unknown') return own;
    for (const { name } of state.program.classFact(cls).interfaces) {
      const told = returnTypeInInterface(state, state.program.lookup(cls.file, name), method, 0);
      if (told.kind !== 'unknown') return told;
    }
  }
  return UNKNOWN;
}

/** Returns a method's return type as declared by an interface or its bases. A class may be used as an interface too. */
function returnTypeInInterface(state: InterpreterState, port: Symbol | null, method: string, depth: number): Value {
  if (port?.kind === 'class') return returnTypeInClass(state, port, method);
  const fact = port?.kind === 'interface' ? state.program.interfaceFact(port.file, port.name) : undefined;
  if (port?.kind !== 'interface' || fact === undefined || depth > DEEPEST) return UNKNOWN;
  const member = fact.members.find(({ name, isMethod }) => isMethod && name === method);
  if (member !== undefined) return typeValue(state, port.file, member.type);
  const bases = fact.bases.map(({ name }) =>
    returnTypeInInterface(state, state.program.lookup(port.file, name), method, depth + 1),
  );
  return bases.find(({ kind }) => kind !== 'unknown') ?? UNKNOWN;
}

function returnTypeInClass(state: InterpreterState, { file, id }: ClassRef, method: string): Value {
  const declared = state.program.facts(file).functions.find(({ classId, name }) => classId === id && name === method);
  return declared === undefined ? UNKNOWN : typeValue(state, file, declared.returns);
}
