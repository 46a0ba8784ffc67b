// A handler in the explicit form may be called by one that has a scope. The outermost scope decides when to commit.
import type { CapturedRoute } from '../message/delivery.js';
import { defers } from '../core/state/options.js';
import { findOneWrite, isQuiet } from '../core/state/scope.js';
import type { Frame } from '../core/state/scope.js';

/** Whether the caller's scope would make a message of these routes wait. Null stands for any route. */
export function decidesCommit(frame: Frame | null, routes: readonly CapturedRoute[] | null): boolean {
  if (frame === null || frame.scope.options.isUnjoined === true) return false;
  if (!isQuiet(frame.scope) || findOneWrite(frame.scope)?.isInTransaction(frame) === true) return true;
  const isShared = ({ transport }: CapturedRoute): boolean =>
    routes?.some((route) => route.transport === transport) !== false;
  for (let level: Frame | null | undefined = frame; level; level = level.level?.caller) {
    const { options } = level;
    if (options.events.some((route) => isShared(route) && defers(options, route.type))) return true;
  }
  return false;
}
