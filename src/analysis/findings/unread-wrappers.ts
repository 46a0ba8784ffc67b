import type { Span } from '../../core/place.js';
import type { Expression, FileFacts } from '../../ir/facts.js';
import { visitFile } from '../../ir/visit.js';
import type { Gap } from '../domain/effects.js';
import type { InterpreterState } from '../interpreter/state.js';
import { importGap, unreadSpecifier } from '../interpreter/unread-calls.js';
import { spanOf } from '../symbols/keys.js';

/** A function, and the unresolved import that runs around it. */
export interface WrappedFunction {
  readonly span: Span;
  readonly gap: Gap;
}

/** Returns the functions of a file that an unresolved import decorates, is given, or precedes as a middleware. */
export function findWrappedFunctions(state: InterpreterState, facts: FileFacts): readonly WrappedFunction[] {
  const { program } = state;
  const importOf = (name: string): string | undefined => {
    const symbol = program.lookup(facts.file, name);
    return symbol?.kind === 'external' ? unreadSpecifier(state, symbol.module) : undefined;
  };
  const wrapped: WrappedFunction[] = [];
  const add = (id: number, specifier: string | undefined): void => {
    if (specifier !== undefined)
      wrapped.push({ span: spanOf(facts.file, program.functionFact(facts.file, id)), gap: importGap(specifier) });
  };
  const functionsIn = (expression: Expression): readonly number[] => {
    if (expression.kind === 'function') return [expression.id];
    if (expression.kind === 'object') return expression.properties.flatMap(({ value }) => functionsIn(value));
    if (expression.kind === 'array') return expression.items.flatMap(functionsIn);
    const declared = expression.kind === 'name' ? facts.declarations[expression.name] : undefined;
    return declared?.kind === 'function' ? [declared.id] : [];
  };
  for (const { id, decorators } of facts.functions) for (const { name } of decorators) add(id, importOf(name));
  visitFile(facts, (expression) => {
    if (expression.kind !== 'call') return;
    expression.args.forEach((argument, index) => {
      // The first argument is a path or a name, not a middleware.
      const others = [expression.callee, ...expression.args.slice(1, index)];
      for (const id of functionsIn(argument)) for (const name of others.flatMap(rootName)) add(id, importOf(name));
    });
  });
  return wrapped;
}

/** Returns `auth` for `auth`, `auth.required` and `auth('admin')`. */
function rootName(expression: Expression): readonly string[] {
  if (expression.kind === 'name') return [expression.name];
  if (expression.kind === 'member') return rootName(expression.object);
  return expression.kind === 'call' ? rootName(expression.callee) : [];
}
