import type { WriteOrder } from '../../core/finding.js';
import type { Span } from '../../core/place.js';
import type { CallNode, Capture, PublishEffect, Transaction, WriteEffect } from './effects.js';

/** An effect with the call stack through which an entry reaches it. */
export interface Occurrence<E> {
  readonly effect: E;
  /** Calls from the entry down, outermost first. */
  readonly stack: readonly CallNode[];
  /** The transaction it ran in; null: none. */
  readonly transaction: Transaction | null;
  /** Another function appears to have begun that transaction. */
  readonly isElsewhere?: boolean;
  /** Transactions that were open then, whether or not it took part in them. */
  readonly during?: ReadonlySet<Transaction>;
  /** Entities whose rows the loops around it go over. */
  readonly rows?: readonly string[];
  /** The scope of one write that stores a publish. It stands for the writes outside it too. */
  readonly defaultScope?: Capture | undefined;
  /** Of a write outside a transaction: the write before it, unless a message was published between them. */
  readonly committedBefore?: Occurrence<WriteEffect> | undefined;
  /** Of a write: its number among the steps of the walk. */
  readonly step?: number;
  /** Of a publish: the step of the write before it. A publish is kept for longer than the writes. */
  readonly lastWrite?: number | undefined;
  /** Of a publish: the functions down to this depth of its stack make several writes for it that commit apart. */
  splitDepth?: number;
  /** Of a store: the publish that a scope stores. */
  readonly publish?: Occurrence<PublishEffect>;
  /** Of a message for the same database: it commits with the flush that a framework makes outside the hook. */
  readonly joinsHook?: boolean;
  /** Of a publish that a scope holds back until this transaction is committed. `isStored`: the scope also stores it there. */
  readonly waitsFor?: { readonly transaction: Transaction; readonly commit: Commit; readonly isStored: boolean };
}

/** What committed a write: a call, or the end of the callback that a call was given. Null: autocommit. */
export interface Commit {
  readonly span: Span;
  readonly line: number;
  readonly isEnd: boolean;
}

/** A write and a publish that one path joins. */
export interface Pair {
  readonly write: Occurrence<WriteEffect>;
  readonly publish: Occurrence<PublishEffect>;
  /** The state of the write at the publish. `after`: the write came later. */
  readonly order: WriteOrder;
  readonly commit: Commit | null;
  /** A scope stores the message in the transaction of the write. */
  readonly isStored?: boolean;
  /** The call of `outboxEvent` whose `store` runs the publish. `isLate`: the publisher queries or sends before that. */
  readonly storedBy?: { readonly event: Span; readonly cover: Cover; readonly isLate: boolean };
}

/** How a write relates to the transaction in which an outbox event is stored. */
export type Cover =
  /** It is part of it. */
  | 'shared'
  /** It commits by itself, and a shared write follows it. */
  | 'earlier'
  /** The same, but it has a message of its own. */
  | 'announced'
  /** It commits by itself, and no shared write follows it. */
  | 'apart'
  /** It follows the send. */
  | 'later'
  | 'unknown';
