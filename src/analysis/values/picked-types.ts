import { DEEPEST, symbolOf, aliasOf, objectType } from './typing.js';
import type { Value } from './values.js';
import type { Machine } from '../run/machine.js';
import { instancesOf } from './instances.js';
import type { MemberFact, TypeFact } from '../facts.js';

/** `Pick<Parts, 'pool' | 'bus'>`: what makes the other parts may need this one. Null: the type says more than what its members are. */
export function pickedValue(
  machine: Machine,
  file: string,
  { args: [of, names] }: TypeFact,
  depth: number,
): Value | null {
  const picked = new Set(
    (names?.kind === 'union' ? names.args : [names]).flatMap((each) =>
      each?.kind === 'other' && each.name !== '' ? [each.name] : [],
    ),
  );
  const whole = picked.size === 0 ? null : listedType(machine, file, of);
  return whole === null
    ? null
    : objectType(
        machine,
        whole.file,
        { kind: 'object', name: whole.name, args: [], members: whole.members.filter(({ name }) => picked.has(name)) },
        depth,
      );
}

/** A type that is nothing but its members, also behind aliases. Null: a class implements it, or it is made of others. */
function listedType(
  machine: Machine,
  file: string,
  type: TypeFact | undefined,
  depth = 0,
): { readonly file: string; readonly name: string; readonly members: readonly MemberFact[] } | null {
  const symbol = type?.kind === 'reference' && depth < DEEPEST ? symbolOf(machine, file, type) : null;
  if ((symbol?.kind !== 'interface' && symbol?.kind !== 'alias') || instancesOf(machine, symbol).kind !== 'unknown')
    return null;
  if (symbol.kind === 'interface') {
    const fact = machine.program.interfaceFact(symbol.file, symbol.name);
    return fact?.bases.length === 0 ? { file: symbol.file, name: symbol.name, members: fact.members } : null;
  }
  const aliased = aliasOf(machine, symbol)?.type;
  if (aliased?.members === undefined) return listedType(machine, symbol.file, aliased, depth + 1);
  return aliased.members.some(({ isMethod }) => isMethod)
    ? null
    : { file: symbol.file, name: symbol.name, members: aliased.members };
}
