// A caller's scope decides how the messages of its own routes are sent, also if a helper's scope publishes them. So the
// rewrite of a helper, and its undo, change nothing for the caller.
import type { CapturedRoute, Delivery } from '../message/delivery.js';
import { defers } from '../core/state/options.js';
import type { LevelOptions } from '../core/state/options.js';
import type { Frame } from '../core/state/scope.js';
import { isNamed, modeOf, routeOf } from '../core/capture/read-rows.js';
import type { ReadRows } from '../core/capture/read-rows.js';

type Row = ReadRows['rows'][number];

/** Returns a frame whose options apply to this message. Its `level` is the one whose end has to send it. */
export function applyOuterLevels(frame: Frame, transport: string, row: Row | undefined): Frame {
  // A helper with `withdraw` uses the send's result or error.
  if (row === undefined || frame.options.withdraw === true) return frame;
  let merged = frame;
  for (let outer = frame.level?.caller; outer; outer = outer.level?.caller) {
    const route = findRoute(outer.options, transport, row);
    if (route !== undefined) merged = merge(outer, route.type, merged, row.type);
  }
  return merged;
}

/** Two levels have different types for one message if its name is computed. */
function findRoute({ events }: LevelOptions, transport: string, row: Row): CapturedRoute | undefined {
  const routes = events.filter((route) => route.transport === transport);
  const same = routes.find(({ type }) => type === row.type);
  if (same !== undefined) return same;
  const delivery = JSON.parse(row.delivery) as Delivery;
  const route = routeOf(routes, delivery);
  if (route === undefined || route.destinations.some((pattern) => pattern.includes('*'))) return route;
  const hasItsName = isNamed(route.type, delivery.name) || isNamed(route.type, delivery.destination);
  const isForOtherEvent = isNamed(row.type, delivery.name) && !hasItsName;
  return isForOtherEvent ? undefined : route;
}

function merge(outer: Frame, outerType: string, inner: Frame, innerType: string): Frame {
  const isDeferredOutside = defers(outer.options, outerType) && inner.options.withdraw !== true;
  const isOnlyDeferredInside = !isDeferredOutside && defers(inner.options, innerType);
  const ownMode = modeOf(inner.options, innerType);
  const keepsMode = isOnlyDeferredInside || (!isDeferredOutside && ownMode !== 'awaited');
  const { inTransaction, withdraw } = outer.options;
  const options: LevelOptions = {
    ...inner.options,
    send: keepsMode ? ownMode : modeOf(outer.options, outerType),
    ...(isDeferredOutside ? { defer: true as const } : {}),
    ...(inTransaction === undefined ? {} : { inTransaction }),
    ...(withdraw === true ? { withdraw, recover: false } : {}),
  };
  return { ...outer, ...inner, options, parent: inner, level: isOnlyDeferredInside ? inner.level : outer.level };
}
