import type { Span } from '../../../core/place.js';
import type { FunctionValue } from '../../domain/values.js';
import { countKnownVariables } from '../../interpreter/closures.js';
import { modelState } from '../../interpreter/model-state.js';
import type { Completion } from './completed-jobs.js';
import type { Hooked } from './hooked-handlers.js';
import type { Layer, Mount } from './routers.js';
import type { Visit } from './visits.js';

/** The routes, middlewares and hooks found so far. */
export interface Middlewares {
  readonly routes: Map<string, Layer>;
  /** Middlewares: `app.use(audit)`. */
  readonly used: Map<string, Layer>;
  /** Where each router is mounted. */
  readonly mounts: Map<string, Map<string, Mount>>;
  /** Plug-ins that share their hooks with the router that registers them: `fp(plugIn)`. */
  readonly shared: Set<string>;
  readonly hooked: Map<string, Hooked>;
  readonly completions: Map<string, Completion>;
  /** Simulated requests, by the `token` on their `req` and `res` values. */
  readonly visits: Map<string, Visit>;
}

/** A place in the code. */
export interface At {
  readonly span: Span;
  readonly line: number;
}

/** Returns the initial, empty state. */
function noMiddlewares(): Middlewares {
  return {
    routes: new Map(),
    used: new Map(),
    mounts: new Map(),
    shared: new Set(),
    hooked: new Map(),
    completions: new Map(),
    visits: new Map(),
  };
}

/** Stores a registration. If it is evaluated several times, the closure with the most known variables wins. */
export function keepBest<T extends { readonly value: FunctionValue }>(all: Map<string, T>, key: string, one: T): void {
  const known = all.get(key);
  if (known === undefined || countKnownVariables(known.value) < countKnownVariables(one.value)) all.set(key, one);
}

export const middlewareState = modelState(noMiddlewares);
