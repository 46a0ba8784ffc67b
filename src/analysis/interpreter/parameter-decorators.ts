import type { ParameterFact } from '../../ir/facts.js';
import { alternatives, externalOf, union, UNKNOWN, type Value } from '../domain/values.js';
import { valueOfSymbol } from './modules.js';
import { homeOf, type InterpreterState } from './state.js';
import { summarizeFunction } from './summaries.js';

/** Returns the value that a custom parameter decorator injects: the callback's result in `createParamDecorator((data, context) => …)`. */
export function decoratedParameter(state: InterpreterState, file: string, { decorators, type }: ParameterFact): Value {
  for (const decorator of decorators) {
    const symbol = state.program.lookup(file, decorator.name);
    if (symbol?.kind !== 'variable') continue;
    const value = valueOfSymbol(state, symbol);
    const contextType =
      value.kind === 'external' ? state.catalog.parameterMaker(`${value.module}:${value.type}`) : undefined;
    const factoryCallback = value.kind === 'external' ? value.extra?.get('0') : undefined; // the factory's first argument: the callback
    if (contextType === undefined || factoryCallback?.kind !== 'function') continue;
    const { value: injected } = summarizeFunction(state, {
      value: factoryCallback,
      args: [UNKNOWN, externalOf(contextType)],
      home: homeOf(state, factoryCallback.file, state.program.functionFact(factoryCallback.file, factoryCallback.id)),
    });
    // A parameter with a declared type is assumed to be defined.
    return type?.kind === 'reference'
      ? union(...alternatives(injected).filter(({ kind }) => kind !== 'undefined'))
      : injected;
  }
  return UNKNOWN;
}
