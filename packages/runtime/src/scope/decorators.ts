// The method decorators that run a handler in a scope.

import { findOrigin } from '../prove/trace-text.js';
import { withOutbox } from './api.js';
import { toScopeOptions } from '../core/state/options.js';
import type {
  HandlerOptions,
  IfDeclared,
  QuietScopeOptions,
  Routes,
  ScopeOptions,
  TransactionScopeOptions,
} from '../core/state/options.js';

/** The options of `@WithOutbox`: those of `withOutbox`, with a function for `events`. */
export interface DecoratorOptions extends Omit<ScopeOptions, 'events'> {
  /** Returns the routes. It is a function, because in an import cycle a route may not exist yet when the class is defined. */
  readonly events: () => ScopeOptions['events'];
}

type ForDecorator<Options> = Omit<Options, 'events'> & Pick<DecoratorOptions, 'events'>;

type AsyncMethod = (...args: never[]) => Promise<unknown>;

type ScopeDecorator = <Method extends AsyncMethod>(
  target: object,
  key: string | symbol,
  descriptor: TypedPropertyDescriptor<Method>,
) => void;

/** Runs a method's body in `withOutbox`. Keep it below other decorators, so that their code stays outside the transaction. */
export function WithOutbox(
  options: ForDecorator<QuietScopeOptions> | ForDecorator<TransactionScopeOptions>,
): ScopeDecorator;
export function WithOutbox<Given extends DecoratorOptions>(options: IfDeclared<Given>): ScopeDecorator;
export function WithOutbox(options: DecoratorOptions): ScopeDecorator {
  return createDecorator(WithOutbox, () => ({ ...options, events: options.events() }));
}

/**
 * Runs a method's body in `dualPublish`. Put it below the method's other decorators. `routes` is a function, so that it
 * also works in an import cycle.
 */
export function DualPublish(routes: () => Routes, options: HandlerOptions = {}): ScopeDecorator {
  return createDecorator(DualPublish, () => toScopeOptions('dual-publish', routes(), options));
}

/** Like `@DualPublish`, but only stores each message. The relay sends it. */
export function StoreOnly(routes: () => Routes, options: HandlerOptions = {}): ScopeDecorator {
  return createDecorator(StoreOnly, () => toScopeOptions('outbox-only', routes(), options));
}

function createDecorator(called: (...args: never[]) => unknown, getOptions: () => ScopeOptions): ScopeDecorator {
  const { site } = findOrigin(called);
  return <Method extends AsyncMethod>(
    target: object,
    key: string | symbol,
    descriptor: TypedPropertyDescriptor<Method>,
  ): void => {
    const method = descriptor.value as AsyncMethod;
    const owner = typeof target === 'function' ? target : target.constructor;
    const origin = { site, caller: `${owner.name}.${String(key)}` };
    const scoped: AsyncMethod = async function (this: unknown, ...args) {
      const options = { ...getOptions(), origin };
      return await withOutbox(options, () => method.apply(this, args));
    };
    Object.defineProperties(scoped, { name: { value: method.name }, length: { value: method.length } });
    copyMetadata(method, scoped);
    descriptor.value = scoped as Method;
    // A later decorator may put its metadata on `target[key]` instead of `descriptor.value`.
    Object.defineProperty(target, key, descriptor);
  };
}

/** What the package reflect-metadata adds to `Reflect`. */
interface Metadata {
  getOwnMetadataKeys?(target: object): unknown[];
  getOwnMetadata(key: unknown, target: object): unknown;
  defineMetadata(key: unknown, value: unknown, target: object): void;
}

/** Nest keeps a method's route, guards and interceptors on its function. */
function copyMetadata(from: object, to: object): void {
  const reflect = Reflect as unknown as Metadata;
  for (const key of reflect.getOwnMetadataKeys?.(from) ?? [])
    reflect.defineMetadata(key, reflect.getOwnMetadata(key, from), to);
}
