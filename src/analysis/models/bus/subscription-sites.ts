// Keeps every place that subscribes to a broker, so that one whose function is never found can still be listed.
import type { ArgumentPath } from '../../../adapters/adapter.js';
import type { Span } from '../../../core/place.js';
import { alternatives } from '../../domain/values.js';
import { argument, isArgumentPresent } from '../../interpreter/arguments.js';
import type { Call } from '../../interpreter/calls.js';
import { modelState } from '../../interpreter/model-state.js';
import type { InterpreterState } from '../../interpreter/state.js';
import { spanKey } from '../../symbols/keys.js';

export interface SubscriptionSite {
  readonly span: Span;
  readonly bus: string;
  readonly destination: string | null;
  /** Why its function is not known; null if it is, or if the call takes none. */
  readonly unread: string | null;
}

export const NO_FUNCTION = 'It is given no function or file of this project that the scan can find.';

/** By span, then by destination: a helper's one call may subscribe to several queues. */
const sitesOf = modelState(() => new Map<string, Map<string | null, SubscriptionSite>>());

/** A call runs in several contexts, and is read if any of them knows its function. */
export function noteSite(state: InterpreterState, site: SubscriptionSite): void {
  const runs = sitesOf(state).getOrInsertComputed(spanKey(site.span), () => new Map<string | null, SubscriptionSite>());
  const destination = site.destination?.includes('${}') === true ? null : site.destination;
  if (runs.get(destination)?.unread !== null) runs.set(destination, { ...site, destination });
}

export function isKnownSite(state: InterpreterState, span: Span): boolean {
  return sitesOf(state).has(spanKey(span));
}

export function listUnreadSites(state: InterpreterState): readonly SubscriptionSite[] {
  // A helper also runs without a caller, and then knows neither its queue nor its function.
  return [...sitesOf(state).values()].flatMap((runs) =>
    [...runs.values()].filter(
      ({ unread, destination }) => unread !== null && (destination !== null || runs.size === 1),
    ),
  );
}

/** Whether a call may pass a function at this path. Some clients subscribe without one, and deliver elsewhere. */
export function mayPassCallback(call: Call, path: ArgumentPath): boolean {
  const { args } = call.fact;
  if (args.some(({ kind }) => kind === 'spread')) return true;
  const written = args[typeof path === 'number' ? path : path.argument];
  if (written === undefined || written.kind === 'number') return false;
  if (typeof path === 'number')
    return alternatives(argument(call, path)).some(({ kind }) => !/^(?:string|template|object|resolver)$/.test(kind));
  if (isArgumentPresent(call, path)) return true;
  if (written.kind === 'object') return written.properties.some(({ name }) => name === null);
  return argument(call, path.argument).kind !== 'object';
}
