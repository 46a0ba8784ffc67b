import { UNKNOWN, type Value } from '../domain/values.js';
import type { ClassRef, Symbol } from '../symbols/program.js';
import { chainOf } from './class-hierarchy.js';
import type { InterpreterState } from './state.js';
import { typeValue } from './typing.js';

/** How many levels of interface inheritance are followed. */
const DEEPEST = 3;

/** Returns a method's return type as declared by the class, its bases or its interfaces: `abstract find(id: string): Promise<Order>`. */
export function declaredResult(state: InterpreterState, ref: ClassRef, method: string): Value {
  for (const cls of chainOf(state, ref)) {
    const fromClass = returnTypeInClass(state, cls, method);
    if (fromClass.kind !== 'unknown') return fromClass;
    for (const { name } of state.program.classFact(cls).interfaces) {
      const fromInterface = returnTypeInInterface(state, state.program.lookup(cls.file, name), method, 0);
      if (fromInterface.kind !== 'unknown') return fromInterface;
    }
  }
  return UNKNOWN;
}

/** Returns a method's return type as declared by an interface or its bases. A class may be used as an interface too. */
function returnTypeInInterface(state: InterpreterState, symbol: Symbol | null, method: string, depth: number): Value {
  if (symbol?.kind === 'class') return returnTypeInClass(state, symbol, method);
  const fact = symbol?.kind === 'interface' ? state.program.interfaceFact(symbol.file, symbol.name) : undefined;
  if (symbol?.kind !== 'interface' || fact === undefined || depth > DEEPEST) return UNKNOWN;
  const member = fact.members.find(({ name, isMethod }) => isMethod && name === method);
  if (member !== undefined) return typeValue(state, symbol.file, member.type);
  const bases = fact.bases.map(({ name }) =>
    returnTypeInInterface(state, state.program.lookup(symbol.file, name), method, depth + 1),
  );
  return bases.find(({ kind }) => kind !== 'unknown') ?? UNKNOWN;
}

function returnTypeInClass(state: InterpreterState, { file, id }: ClassRef, method: string): Value {
  const declared = state.program.facts(file).functions.find(({ classId, name }) => classId === id && name === method);
  return declared === undefined ? UNKNOWN : typeValue(state, file, declared.returns);
}
