import type { ContainerMatcher, ServiceMatcher, Use } from '../../../adapters/wiring.js';
import { oncePerObject } from '../../../core/memo.js';
import type { Expression, FunctionFact } from '../../../ir/facts.js';
import { externalOf } from '../../domain/values.js';
import { modelState } from '../../interpreter/model-state.js';
import type { InterpreterState } from '../../interpreter/state.js';
import type { Symbol } from '../../symbols/program.js';
import { findContexts, toArgumentValues, type Contexts } from './contexts.js';
import { findPlugIns } from './plug-ins.js';
import { collectProviders } from './providers.js';
import { findServiceObjects } from './service-objects.js';

/** A binding of a dependency injection container. */
export interface Provider {
  readonly file: string;
  readonly use: Use;
  /** The bound expression or symbol. */
  readonly of: Expression | { readonly symbol: Symbol };
  /** The enclosing function, if any. */
  readonly home: FunctionFact | null;
  /** The kind of container, and the binding call's receiver (null if there is none). Null for Nest's providers. */
  readonly container: {
    readonly matcher: ContainerMatcher;
    readonly receiver: { readonly of: Expression; readonly file: string; readonly home: FunctionFact | null } | null;
  } | null;
}

/** How a container calls a function. */
export interface Injected {
  readonly matcher: ContainerMatcher;
  /** True if each parameter gets the binding of its own name (Awilix's classic mode), not one object with all services. */
  readonly isClassic: boolean;
}

/** The `inject` lists of each `useFactory` function, by function key. */
export type Factories = ReadonlyMap<
  string,
  readonly { readonly file: string; readonly tokens: readonly Expression[] }[]
>;

interface InjectionState {
  /** The bindings of each token. */
  readonly providers: ReadonlyMap<string, readonly Provider[]>;
  /** Functions and constructors whose parameters a container fills by name, by their keys. */
  readonly injected: ReadonlyMap<string, Injected>;
  /** The tokens that each factory is called with: `inject: [Orders, BUS]`. */
  readonly factories: Factories;
  /** Object literals that a framework turns into services. */
  readonly services: ReadonlyMap<Expression, ServiceMatcher>;
  /** Where the project builds the context that a framework passes to handlers, by its type. */
  readonly contexts: Contexts['made'];
}

const bindingsOf = oncePerObject(({ program, catalog }: InterpreterState) => ({
  bindings: collectProviders(program, catalog),
  contexts: findContexts(program, catalog),
}));

export const injectionState = modelState<InjectionState>((state) => {
  const { bindings, contexts } = bindingsOf(state);
  const { providers, injected, factories } = bindings;
  const services = findServiceObjects(state.program, state.catalog);
  return { providers, injected, factories, services, contexts: contexts.made };
});

/** Tells the interpreter which arguments and properties containers and frameworks provide. */
export function seedInterpreter(state: InterpreterState): void {
  const { bindings, contexts } = bindingsOf(state);
  for (const [key, names] of [
    ...bindings.callbackTypes,
    ...contexts.resolverTypes,
    ...findPlugIns(state.program, state.catalog),
  ])
    state.handlers.set(key, toArgumentValues(names));
  // Properties such as `req.container`. The inner key is the project package that assigns one; '' stands for no particular package.
  for (const [key, name] of bindings.addedProperties)
    state.extensions.values.set(key, new Map([['', externalOf(name)]]));
  for (const type of contexts.made.keys()) state.contextTypes.add(type);
}
