/** Records routes, middlewares and nested routers, to tell which middlewares apply to a route and in what order. */
import type { Routing } from '../../../adapters/wiring.js';
import type { Span } from '../../../core/place.js';
import { alternatives, type ExternalValue, type FunctionValue, type Value } from '../../domain/values.js';
import { textOf } from '../../interpreter/arguments.js';
import type { Call } from '../../interpreter/calls.js';
import { closureKey } from '../../interpreter/closures.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { functionKey, MODULE, spanKey, spanOf } from '../../symbols/keys.js';
import { noteHooked } from './hooked-handlers.js';
import { keepBest, middlewareState } from './middlewares.js';

/** Where something is added to an application or a router. */
export interface Mount {
  /** The router's id: its allocation site or, if that is unknown, the same as `within`. */
  readonly router: string;
  /** Path segments. `${}` stands for any number of unknown ones. */
  readonly path: readonly string[];
  readonly span: Span;
  /** The key of the registering function, or the file at top level. Only registrations that share it have a known order. */
  readonly within: string;
}

/** A registered route handler or middleware. `routing` is the adapter's description of the framework. */
export interface Layer extends Mount {
  readonly value: FunctionValue;
  readonly routing: Routing;
  /** The arguments that the framework passes, such as `req` and `res`. */
  readonly given: readonly Value[];
}

const UNKNOWN_SEGMENTS = '${}';
/** Maximum nesting depth of routers. */
const MAX_DEPTH = 6;

/** Records what a call adds to an application or router. Returns the router that it creates, or null. */
export function noteRouting(
  state: InterpreterState,
  frame: Frame,
  { receiver, call, routing }: { readonly receiver: ExternalValue; readonly call: Call; readonly routing: Routing },
): Value | null {
  const [method, { caller }, middlewares] = [call.method ?? '', state, middlewareState(state)];
  const within = frame.ref.name === MODULE || caller === null ? frame.file : functionKey(caller.file, caller.id);
  const mount: Mount = {
    router: receiver.madeAt ?? within,
    path: routing.events === undefined ? pathOf(call) : [],
    span: spanOf(frame.file, call.fact),
    within,
  };
  const key = `${mount.router}@${spanKey(mount.span)}/${mount.path.join('/')}`;
  const addBelow = (router: string): unknown =>
    middlewares.mounts.set(router, (middlewares.mounts.get(router) ?? new Map<string, Mount>()).set(key, mount));
  // `router.route('/orders')` returns a sub-router for that path.
  if (routing.branches?.includes(method) === true) {
    addBelow(key);
    return { ...receiver, madeAt: key };
  }
  const isUse = method === routing.use && (routing.events?.includes(textOf(call, [0]) ?? '') ?? true);
  const layers = isUse ? middlewares.used : routing.routes.includes(method) ? middlewares.routes : null;
  if (layers === middlewares.routes) noteOwnHooks(state, call, routing);
  for (const value of call.args.flatMap(alternatives).flatMap(handlersIn)) {
    if (value.kind === 'function' && layers !== null)
      keepBest(layers, `${key}:${closureKey(value)}`, {
        ...mount,
        value,
        routing,
        given: state.handlers.get(functionKey(value.file, value.id)) ?? [],
      });
    else if (!routing.mounts.includes(method)) continue;
    else if (value.kind === 'function') addBelow(functionKey(value.file, value.id));
    else if (value.kind === 'external' && value.madeAt !== undefined) addBelow(value.madeAt);
  }
  return null;
}

/** Records the hooks in a route's options, which run after it: `app.post('/orders', { onResponse: tell }, place)`. */
function noteOwnHooks(state: InterpreterState, { args }: Call, { events = [] }: Routing): void {
  const handler = args.flatMap(handlersIn).findLast((value) => value.kind === 'function');
  const hooks = args.flatMap((arg) =>
    arg.kind === 'object' ? events.flatMap((event) => arg.fields.get(event) ?? []) : [],
  );
  for (const value of hooks.flatMap(handlersIn)) {
    if (handler === undefined || value.kind !== 'function') continue;
    const fact = state.program.functionFact(value.file, value.id);
    noteHooked(state, handler, {
      value,
      isBehind: true,
      span: spanOf(value.file, fact),
      line: fact.line,
      given: () => state.handlers.get(functionKey(value.file, value.id)) ?? [],
    });
  }
}

/** Records a plug-in wrapped as `fp(plugIn)`, whose hooks apply to the router that registers it. */
export function noteSharedPlugIn(state: InterpreterState, module: string, { file, id }: FunctionValue): void {
  const middlewares = middlewareState(state);
  const { catalog } = state;
  if (catalog.plugIns.some(({ wrappers }) => wrappers.includes(module))) middlewares.shared.add(functionKey(file, id));
}

/** Returns the possible handlers in an argument: an array's items, an object's `handler`, or the argument itself. */
function handlersIn(value: Value): readonly Value[] {
  return value.kind === 'array'
    ? value.items
    : [(value.kind === 'object' ? value.fields.get('handler') : undefined) ?? value];
}

function pathOf({ args }: Call): readonly string[] {
  const [first] = args;
  const text = first?.kind === 'string' ? first.value : first?.kind === 'template' ? first.text : null;
  if (text !== null) return text.split('/').filter((segment) => segment !== '');
  return args.length > 1 && first?.kind !== 'function' && first?.kind !== 'external' ? [UNKNOWN_SEGMENTS] : [];
}

/** Returns whether a middleware was added before or after (`behind`) a route, or null if it does not apply to the route. */
export function findOrder(state: InterpreterState, middleware: Layer, route: Layer): 'before' | 'behind' | null {
  if (middleware.routing !== route.routing) return null;
  const routers = routersOf(state, middleware.router, 0);
  if (routers.includes(null) && state.packageOf(middleware.span.file) === state.packageOf(route.span.file))
    return 'before';
  const matching = mountsUpward(state, route, 0).filter(
    ({ router, path }) => routers.includes(router) && covers(middleware, path),
  );
  if (matching.length === 0) return null;
  return middleware.routing.behind !== 'all' &&
    matching.every(({ within, span }) => within === middleware.within && span.end < middleware.span.end)
    ? 'behind'
    : 'before';
}

/** Returns the routers that a router's hooks apply to: itself or, for `fp(plugIn)`, its parents. A null item means the whole application (autoloaded). */
function routersOf(state: InterpreterState, router: string, depth: number): readonly (string | null)[] {
  if (!middlewareState(state).shared.has(router) || depth > MAX_DEPTH) return [router];
  const above = middlewareState(state).mounts.get(router);
  return above === undefined
    ? [router, null]
    : [...above.values()].flatMap((mount) => routersOf(state, mount.router, depth + 1));
}

/** Returns a route's path relative to its own router and to each ancestor. */
function mountsUpward(state: InterpreterState, mount: Mount, depth: number): readonly Mount[] {
  const above =
    depth > MAX_DEPTH
      ? []
      : [...(middlewareState(state).mounts.get(mount.router)?.values() ?? [])].filter(
          ({ router }) => router !== mount.router,
        );
  return [
    mount,
    ...above.flatMap((each) => mountsUpward(state, { ...each, path: [...each.path, ...mount.path] }, depth + 1)),
  ];
}

/** Whether a middleware's path may match a route's: `/orders` covers `/orders/:id`, unless the framework matches exactly. */
function covers({ path: prefix, routing }: Layer, path: readonly string[]): boolean {
  for (const [index, segment] of prefix.entries()) {
    const other = path[index];
    if (segment.includes('*') || segment.includes(UNKNOWN_SEGMENTS) || other?.includes(UNKNOWN_SEGMENTS) === true)
      return true;
    if (other === undefined || (segment !== other && !segment.startsWith(':'))) return false;
  }
  return routing.isExact !== true || prefix.length === 0 || prefix.length === path.length;
}
