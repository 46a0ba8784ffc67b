import type { MemberFact, TypeFact } from '../../ir/facts.js';
import type { Value } from '../domain/values.js';
import { instancesOf } from './instances.js';
import type { InterpreterState } from './state.js';
import { aliasOf, DEEPEST, objectType, symbolOf } from './typing.js';

/** Evaluates only the picked members of `Pick<Parts, 'pool' | 'bus'>`, since the others' factories may depend on them. Null unless the type is a plain member list. */
export function pickedValue(
  state: InterpreterState,
  file: string,
  { args: [objectTypeFact, names] }: TypeFact,
  depth: number,
): Value | null {
  // A string literal type has the kind `other`, and its text as its name.
  const picked = new Set(
    (names?.kind === 'union' ? names.args : [names]).flatMap((each) =>
      each?.kind === 'other' && each.name !== '' ? [each.name] : [],
    ),
  );
  const whole = picked.size === 0 ? null : plainObjectType(state, file, objectTypeFact);
  return whole === null
    ? null
    : objectType(
        state,
        whole.file,
        { kind: 'object', name: whole.name, args: [], members: whole.members.filter(({ name }) => picked.has(name)) },
        depth,
      );
}

/** Returns the members of a plain object type, following aliases. Null if a class implements it or it is composed of other types. */
function plainObjectType(
  state: InterpreterState,
  file: string,
  type: TypeFact | undefined,
  depth = 0,
): { readonly file: string; readonly name: string; readonly members: readonly MemberFact[] } | null {
  const symbol = type?.kind === 'reference' && depth < DEEPEST ? symbolOf(state, file, type) : null;
  if ((symbol?.kind !== 'interface' && symbol?.kind !== 'alias') || instancesOf(state, symbol).kind !== 'unknown')
    return null;
  if (symbol.kind === 'interface') {
    const fact = state.program.interfaceFact(symbol.file, symbol.name);
    return fact?.bases.length === 0 ? { file: symbol.file, name: symbol.name, members: fact.members } : null;
  }
  const aliased = aliasOf(state, symbol)?.type;
  if (aliased?.members === undefined) return plainObjectType(state, symbol.file, aliased, depth + 1);
  return aliased.members.some(({ isMethod }) => isMethod)
    ? null
    : { file: symbol.file, name: symbol.name, members: aliased.members };
}
