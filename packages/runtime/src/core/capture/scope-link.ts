// All that `capture` and the explicit form know of scopes. They cannot import that code, which only a service with a scope has.
import type { Bus } from '../../brokers/shared/bus.js';
import { processWide } from '../../common/process-wide.js';
import type { LevelOptions } from '../state/options.js';
import type { Frame } from '../state/scope.js';
import type { Call, ReadRows, Send } from './read-rows.js';

/** The open scope of a handler's caller. */
export interface CallerScope {
  /** Whether it would make the handler's messages wait. The handler then opens no transaction of its own. */
  readonly decidesCommit: boolean;
  /** Runs a publisher as a level of that scope, which stores its message. */
  takeOver(options: LevelOptions, publish: () => Promise<unknown>): Promise<unknown>;
}

/** What `scope/open` registers. */
export interface Scopes {
  /** The explicit form's only hook. `routes` is null for any route. */
  findCaller(routes: LevelOptions['events'] | null): CallerScope | null;
  /** Takes a call that is captured in a scope of one transaction. */
  defer(frame: Frame, bus: Bus, call: Call, send: Send): unknown;
  /** Returns the frame whose options apply to a message of nested scopes. */
  applyOuterLevels(frame: Frame, transport: string, row: ReadRows['rows'][number] | undefined): Frame;
}

const link = processWide('scopes', { scopes: null as Scopes | null });

export function registerScopes(scopes: Scopes): void {
  link.scopes = scopes;
}

export function findScopes(): Scopes | null {
  return link.scopes;
}
