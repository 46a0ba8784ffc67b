import type { Expression } from '../../../ir/facts.js';
import { visitSteps } from '../../../ir/visit.js';
import type { ExternalValue } from '../../domain/values.js';
import { chainOf } from '../../interpreter/class-hierarchy.js';
import type { InterpreterState } from '../../interpreter/state.js';

/** Returns the names of the database types that a project class (`heir`) passes to its library base class: `super(repository)`. */
export function storesPassedToSuper(state: InterpreterState, { heir }: ExternalValue): readonly string[] {
  const { catalog, program } = state;
  const rootClass = heir === undefined ? undefined : chainOf(state, heir).at(-1);
  const id = rootClass === undefined ? null : program.classFact(rootClass).constructorId;
  if (rootClass === undefined || id === null) return [];
  const { body, parameters } = program.functionFact(rootClass.file, id);
  const superArgs: Expression[] = [];
  visitSteps(body, (e) => {
    if (e.kind === 'call' && e.callee.kind === 'super') superArgs.push(...e.args);
  });
  return parameters.flatMap(({ binding, type }) => {
    const isGiven =
      binding.kind === 'name' && superArgs.some((arg) => arg.kind === 'name' && arg.name === binding.name);
    const symbol = isGiven && type?.kind === 'reference' ? program.lookup(rootClass.file, type.name) : null;
    return symbol?.kind === 'external' && catalog.isStore(symbol.module) ? [symbol.name] : [];
  });
}
