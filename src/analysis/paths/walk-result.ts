import type { HeuristicId } from '../../core/heuristic.js';
import type { DoubtEffect, PublishEffect, StoreEffect, WriteEffect } from '../domain/effects.js';
import type { Occurrence, Pair } from '../domain/occurrences.js';
import type { WalkFault } from './outbox-events.js';

export interface Walk {
  /** Events that only the entry itself hears. They are not among its publishes. */
  readonly privateEvents?: readonly Occurrence<PublishEffect>[];
  readonly pairs: readonly Pair[];
  readonly publishes: readonly Occurrence<PublishEffect>[];
  readonly writes: readonly Occurrence<WriteEffect>[];
  /** The publishes that are in pairs. */
  readonly paired: ReadonlySet<Occurrence<PublishEffect>>;
  /** For a publish that would be in one more pair without some rule by name, that rule. */
  readonly hiddenBy: ReadonlyMap<Occurrence<PublishEffect>, HeuristicId>;
  /** Those in no pair, of an entry that writes on other paths. */
  readonly besideWrites: ReadonlySet<Occurrence<PublishEffect>>;
  readonly stores: readonly Occurrence<StoreEffect>[];
  /** Publishes of a loop over rows that marks each row afterwards: a relay at work. */
  readonly relayed: ReadonlySet<Occurrence<PublishEffect>>;
  /** Jobs of a queue in the database that are stored in the transaction of a write. */
  readonly stored: ReadonlySet<Occurrence<PublishEffect>>;
  /** Publishes that no round of a loop joins with a write, and that follow a write of another round. */
  readonly acrossRounds: ReadonlySet<PublishEffect>;
  /** Publishes that some path joins with a call of which it isn't known whether it writes. */
  readonly doubted: ReadonlyMap<Occurrence<PublishEffect>, Occurrence<DoubtEffect>>;
  /** Calls of which it isn't known whether they publish: those joined with a write, or with a call that may be one, and those that are likely. */
  readonly unclear: ReadonlySet<Occurrence<DoubtEffect>>;
  readonly eventFaults: readonly WalkFault[];
  /** The tree was larger than what is looked at. */
  readonly isCut: boolean;
}
