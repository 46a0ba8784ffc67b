import type { CallNode, DoubtEffect, Node, PublishEffect, WriteEffect } from '../domain/effects.js';
import type { Outboxes } from '../models/bus/relays.js';
import type { BodyToFollow } from './lookups.js';
import type { PassesOn } from './passing-on.js';

/** The calls by which an in-process bus brings an event to its subscribers. */
export type Deliver = (effect: PublishEffect) => readonly CallNode[];

/** What a library stores for whoever asks a service for it: `broker.call('orders.create', order)`. */
export type StoredBy = (effect: PublishEffect) => WriteEffect | null;

/** What is known of events beside the runs that publish them. */
export interface Around extends Outboxes {
  readonly deliver: Deliver;
  /** The project calls `outboxEvent`. */
  readonly hasOutboxEvents: boolean;
  readonly bodyToFollow: BodyToFollow;
  /** As much of the body of a call as a walk has to see. */
  readonly condensed: (body: readonly Node[]) => readonly Node[];
  /** Whether a doubt is left, now that every function has been run. */
  readonly isInDoubt: (doubt: DoubtEffect) => boolean;
  readonly passesOn: PassesOn;
  readonly storedBy: StoredBy;
}
