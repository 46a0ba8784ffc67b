import type { Machine } from '../run/machine.js';
import type { ClassRef, Symbol } from '../program/program.js';
import { chainOf } from './heritage.js';
import { typeValue } from './typing.js';
import { UNKNOWN, type Value } from './values.js';

/** Ports that extend each other are followed this far. */
const DEEPEST = 3;

/** What the ports of a class say that a method of it gives, where its own code doesn't: `abstract find(id: string): Promise<Order>`. */
export function promisedResult(machine: Machine, ref: ClassRef, method: string): Value {
  for (const cls of chainOf(machine, ref)) {
    const own = ofClass(machine, cls, method);
    if (own.kind !== 'unknown') return own;
    for (const { name } of machine.program.classFact(cls).interfaces) {
      const told = ofPort(machine, machine.program.lookup(cls.file, name), method, 0);
      if (told.kind !== 'unknown') return told;
    }
  }
  return UNKNOWN;
}

function ofPort(machine: Machine, port: Symbol | null, method: string, depth: number): Value {
  if (port?.kind === 'class') return ofClass(machine, port, method);
  const fact = port?.kind === 'interface' ? machine.program.interfaceFact(port.file, port.name) : undefined;
  if (port?.kind !== 'interface' || fact === undefined || depth > DEEPEST) return UNKNOWN;
  const member = fact.members.find(({ name, isMethod }) => isMethod && name === method);
  if (member !== undefined) return typeValue(machine, port.file, member.type);
  const bases = fact.bases.map(({ name }) =>
    ofPort(machine, machine.program.lookup(port.file, name), method, depth + 1),
  );
  return bases.find(({ kind }) => kind !== 'unknown') ?? UNKNOWN;
}

function ofClass(machine: Machine, { file, id }: ClassRef, method: string): Value {
  const declared = machine.program.facts(file).functions.find(({ classId, name }) => classId === id && name === method);
  return declared === undefined ? UNKNOWN : typeValue(machine, file, declared.returns);
}
