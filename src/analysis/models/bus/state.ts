import type { InProcessDelivery } from '../../../core/finding.js';
import type { Span } from '../../../core/place.js';
import type { Emitter } from '../../domain/effects.js';
import type { FunctionValue } from '../../domain/values.js';
import { modelState } from '../../interpreter/model-state.js';
import type { DeferredPublishers } from './deferred-publishes.js';
import type { InProcessListener } from './listeners.js';

/** An action that a service offers by name: a function of the project, or a write that a library performs itself. */
export interface ServiceAction {
  readonly file: string;
  readonly implementation: FunctionValue | { readonly orm: string; readonly target: string };
}

/** A callback that was passed to a bus. */
export interface CallbackSubscriber {
  readonly value: FunctionValue;
  readonly bus: string;
  readonly destination: string | null;
  /** The job names for which it is registered, if it takes only those and the code tells. */
  readonly jobs?: readonly string[] | undefined;
  /** The subscriber's key in `BusState.sources`, if another call names the queue or topic. */
  readonly source?: string;
  /** The function consumes messages in a loop: `for await (const message of subscription)`. */
  readonly isLoop?: boolean;
  /** The file that is given in place of the function. */
  readonly sandbox?: string | undefined;
  /** The instance of the bus. */
  readonly emitter: Emitter;
  readonly span: Span;
  readonly line: number;
}

/** What the bus models collect during one analysis. */
interface BusState {
  readonly subscribers: Map<string, CallbackSubscriber>;
  /** The keys that each function has had in `subscribers`. */
  readonly subscribed: Map<string, Set<string>>;
  /** By receiver, the queue or topic of `consumer.subscribe({ topic })`, for the callback of `consumer.run(…)`. Null if several or unknown. */
  readonly sources: Map<string, string | null>;
  /** The listeners of in-process buses. */
  readonly listeners: Map<string, InProcessListener>;
  /** The listeners that each in-process publish reaches, by its span. */
  readonly deliveries: Map<string, InProcessDelivery[]>;
  /** The actions that services offer by name: `orders.create`. */
  readonly actions: Map<string, ServiceAction[]>;
  /** The keys of functions that timers run. */
  readonly timed: Set<string>;
  /** The functions that later publish what was put into a list. */
  deferredPublishers: DeferredPublishers;
  /** Tables whose rows are published. */
  readonly relayed: Set<string>;
  /** Tables in which events are stored. */
  readonly eventTables: Set<string>;
  /** Tables from which workers claim rows. */
  readonly claimed: Set<string>;
}

export const busState = modelState<BusState>(() => ({
  subscribers: new Map(),
  subscribed: new Map(),
  sources: new Map(),
  listeners: new Map(),
  deliveries: new Map(),
  actions: new Map(),
  timed: new Set(),
  deferredPublishers: new Map(),
  relayed: new Set(),
  eventTables: new Set(),
  claimed: new Set(),
}));
