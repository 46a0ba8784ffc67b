/** Links a route that writes and sets `res.locals.event` to a middleware that publishes that value after the route. */
import { hasKind, kindsIn, type Node } from '../../domain/effects.js';
import { union, type Value } from '../../domain/values.js';
import type { Frame, InterpreterState } from '../../interpreter/state.js';
import { runAlone, runGiven, toFrameworkCall, findDependentPublishes, type Followed } from './framework-calls.js';
import { middlewareState } from './middlewares.js';
import { findOrder, type Layer } from './routers.js';
import { toArguments, type Left, type Visit } from './visits.js';

/** A middleware that applies to a route. `isLater`: it was added after the route, and runs when the route calls `next()`. */
interface Covering {
  readonly layer: Layer;
  readonly isLater: boolean;
}

/** Express treats a middleware with this many parameters as an error handler. */
const ERROR_HANDLER_ARITY = 4;

/** Returns the routes that write and set a value on the request, with the middleware publishes that depend on it. Call it after all functions have run. */
export function followRoutes(state: InterpreterState): Followed[] {
  const publishing = [...middlewareState(state).used.values()].filter(
    (layer) =>
      !isErrorMiddleware(state, layer) &&
      hasKind(
        kindsIn(
          runAlone(state, layer.value, toArguments(state, layer.given, toVisit({ layer, isLater: false }, new Map()))),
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
function followRoute(state: InterpreterState, { value, given }: Layer, covering: readonly Covering[]): Followed[] {
  const run = (visit: Visit): readonly Node[] => runAlone(state, value, toArguments(state, given, visit));
  // Every value that the route sets, by slot (a property of a request object).
  const all = new Map<string, Value>();
  let goesOn = false;
  const own = run({
    onNext: () => {
      goesOn = true;
    },
    onLeft: (_, left) => all.set(left.slot, union(all.get(left.slot) ?? left.value, left.value)),
  });
  if (all.size === 0 || !hasKind(kindsIn(own), 'write')) return [];
  // A publish may depend on several slots, such as a topic and a message: report it at the first assignment only. Maps call paths to slots.
  const slots = new Map<string, string>();
  const onLeft = (frame: Frame, { slot, value: left, ...at }: Left): void => {
    for (const each of covering.filter(({ isLater }) => goesOn || !isLater)) {
      const { layer } = each;
      const { body, ways } = findDependentPublishes(left, (seen) =>
        runGiven(state, layer.value, toArguments(state, layer.given, toVisit(each, new Map(all).set(slot, seen)))),
      );
      const first = new Map([...ways].filter(([way]) => (slots.get(way) ?? slot) === slot));
      for (const way of first.keys()) slots.set(way, slot);
      if (first.size > 0)
        frame.nodes.push(
          toFrameworkCall(state, layer.value, { ...at, body, ways: first, caller: frame.home, isBehind: true }),
        );
    }
  };
  const nodes = run({ onLeft });
  return slots.size === 0 ? [] : [{ value, nodes }];
}

/** Returns the request state for running a middleware. `left`, the values that the route set, becomes visible once the route has run. */
function toVisit(
  {
    layer: {
      routing: { behind },
    },
    isLater,
  }: Covering,
  left: ReadonlyMap<string, Value>,
): Visit {
  // `behind` says which part of a middleware runs after the route: all of it, the code after `next()`, or listeners of these events.
  if (isLater || behind === 'all') return { left, isBehind: true };
  const visit: Visit =
    behind === 'next'
      ? {
          left,
          onNext: () => {
            visit.isBehind = true;
          },
        }
      : { left, ends: behind };
  return visit;
}
