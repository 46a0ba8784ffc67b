import type { ParameterFact } from '../facts.js';
import { homeOf, type Machine } from './machine.js';
import { valueOfSymbol } from '../values/modules.js';
import { runFunction } from './run.js';
import { alternatives, externalOf, union, UNKNOWN, type Value } from '../values/values.js';

/** What a decorator of the project gives a parameter: the result of the function that it was made of, `createParamDecorator((data, context) => …)`. */
export function decoratedParameter(machine: Machine, file: string, { decorators, type }: ParameterFact): Value {
  for (const decorator of decorators) {
    const symbol = machine.program.lookup(file, decorator.name);
    if (symbol?.kind !== 'variable') continue;
    const value = valueOfSymbol(machine, symbol);
    const gives =
      value.kind === 'external' ? machine.catalog.parameterMaker(`${value.module}:${value.type}`) : undefined;
    const made = value.kind === 'external' ? value.extra?.get('0') : undefined;
    if (gives === undefined || made?.kind !== 'function') continue;
    const { value: given } = runFunction(machine, {
      value: made,
      args: [UNKNOWN, externalOf(gives)],
      home: homeOf(machine, made.file, machine.program.functionFact(made.file, made.id)),
    });
    // A handler that declares one relies on it.
    return type?.kind === 'reference'
      ? union(...alternatives(given).filter(({ kind }) => kind !== 'undefined'))
      : given;
  }
  return UNKNOWN;
}
