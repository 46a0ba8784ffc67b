/** Links a route that writes and sets `res.locals.event` to a middleware that publishes that value after the route. */
import { hasKind, kindsIn, type Node } from '../../domain/effects.js';
import { union, type Value } from '../../domain/values.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import {
  runAsEntry,
  runWithArgs,
  toFrameworkCall,
  findDependentPublishes,
  type HandlerEffects,
} from './framework-calls.js';
import { middlewareState } from './middlewares.js';
import { findOrder, type Layer } from './routers.js';
import { toArguments, type RequestAssignment, type Visit } from './visits.js';

/** A middleware that applies to a route. `isLater`: it was added after the route, and runs when the route calls `next()`. */
interface RouteMiddleware {
  readonly layer: Layer;
  readonly isLater: boolean;
}

/** Express treats a middleware with this many parameters as an error handler. */
const ERROR_HANDLER_ARITY = 4;

/** Returns the routes that write and set a value on the request, with the middleware publishes that depend on it. Call it after all functions have run. */
export function followRoutes(state: InterpreterState): HandlerEffects[] {
  const publishing = [...middlewareState(state).used.values()].filter(
    (layer) =>
      !isErrorMiddleware(state, layer) &&
      hasKind(
        kindsIn(
          runAsEntry(
            state,
            layer.value,
            toArguments(state, layer.given, toVisit({ layer, isLater: false }, new Map())),
          ),
        ),
        'publish',
      ),
  );
  return [...middlewareState(state).routes.values()].flatMap((route) => {
    const covering = publishing.flatMap((layer) => {
      const order = findOrder(state, layer, route);
      return order === null ? [] : [{ layer, isLater: order === 'behind' }];
    });
    return covering.length === 0 ? [] : followRoute(state, route, covering);
  });
}

/** Whether a middleware runs only after an error. */
export function isErrorMiddleware({ program }: InterpreterState, { routing, value }: Layer): boolean {
  return (
    routing.behind !== 'all' && program.functionFact(value.file, value.id).parameters.length === ERROR_HANDLER_ARITY
  );
}

/** Runs a route twice: first to collect what it sets on the request, then with the middlewares inserted at each assignment. */
function followRoute(
  state: InterpreterState,
  { value, given }: Layer,
  covering: readonly RouteMiddleware[],
): HandlerEffects[] {
  const run = (visit: Visit): readonly Node[] => runAsEntry(state, value, toArguments(state, given, visit));
  // Every value that the route sets, by slot (a property of a request object).
  const assigned = new Map<string, Value>();
  let callsNext = false;
  const routeEffects = run({
    onNext: () => {
      callsNext = true;
    },
    onAssign: (_, left) => assigned.set(left.slot, union(assigned.get(left.slot) ?? left.value, left.value)),
  });
  if (assigned.size === 0 || !hasKind(kindsIn(routeEffects), 'write')) return [];
  // A publish may depend on several slots, such as a topic and a message: report it at the first assignment only. Maps call paths to slots.
  const slots = new Map<string, string>();
  const onLeft = (frame: Frame, { slot, value: left, ...at }: RequestAssignment): void => {
    for (const each of covering.filter(({ isLater }) => callsNext || !isLater)) {
      const { layer } = each;
      const { body, publishes } = findDependentPublishes(left, (seen) =>
        runWithArgs(
          state,
          layer.value,
          toArguments(state, layer.given, toVisit(each, new Map(assigned).set(slot, seen))),
        ),
      );
      const unreported = new Map([...publishes].filter(([way]) => (slots.get(way) ?? slot) === slot));
      for (const way of unreported.keys()) slots.set(way, slot);
      if (unreported.size > 0)
        frame.nodes.push(
          toFrameworkCall(state, layer.value, {
            ...at,
            body,
            publishes: unreported,
            caller: frame.home,
            isBehind: true,
          }),
        );
    }
  };
  const nodes = run({ onAssign: onLeft });
  return slots.size === 0 ? [] : [{ value, nodes }];
}

/** Returns the request state for running a middleware. `left`, the values that the route set, becomes visible once the route has run. */
function toVisit(
  {
    layer: {
      routing: { behind },
    },
    isLater,
  }: RouteMiddleware,
  left: ReadonlyMap<string, Value>,
): Visit {
  // `behind` says which part of a middleware runs after the route: all of it, the code after `next()`, or listeners of these events.
  if (isLater || behind === 'all') return { left, isAfterRoute: true };
  const visit: Visit =
    behind === 'next'
      ? {
          left,
          onNext: () => {
            visit.isAfterRoute = true;
          },
        }
      : { left, endEvents: behind };
  return visit;
}
