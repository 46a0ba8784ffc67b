import type { Protection } from '../../core/outcome.js';
import type { Database } from '../../adapters/adapter.js';
import type {
  FunctionRef,
  MessageExpression,
  PublishRoute,
  Receiver,
  TransactionSite,
  Transport,
} from '../../core/finding.js';
import type { HeuristicId } from '../../core/heuristic.js';
import { oncePerObject } from '../../core/memo.js';
import type { Span } from '../../core/place.js';
import type { FunctionFact } from '../../ir/facts.js';

/** A transaction that a run opens. Equal ids mean the same transaction. */
export interface Transaction {
  readonly id: number;
  readonly site: TransactionSite;
  /** The transaction that this one is a savepoint of. */
  readonly parent: Transaction | null;
  /** The name of the parameter that brings it, where an entry is given several. */
  readonly parameter?: string;
  /** It holds no writes: it only marks a dispatch, for whose end a deferred message waits. */
  readonly isDispatch?: boolean;
}

/** How a write or a store finds its transaction. */
export type TransactionRef =
  | { readonly kind: 'none' }
  /** The callback transaction whose handle it was called on. */
  | { readonly kind: 'handle'; readonly transaction: Transaction }
  /** Whatever this query runner has open at that moment, or else, where it takes part in that, the ambient one. */
  | { readonly kind: 'runner'; readonly transaction: Transaction; readonly orAmbient?: boolean }
  /** The ambient transaction, through the library's own handle. */
  | { readonly kind: 'ambient' }
  /** The process has one connection, whose transactions nest: the outermost one that is open. */
  | { readonly kind: 'connection' };

interface At {
  readonly span: Span;
  readonly line: number;
  readonly awaited: boolean;
}

export interface WriteEffect extends At {
  readonly kind: 'write';
  /** It is done when the call returns: nobody has to wait for it. */
  readonly isSync?: boolean;
  readonly orm: string;
  /** Undefined: not known. */
  readonly database?: Database | undefined;
  readonly operation: string;
  readonly target: string | null;
  readonly receiver: Receiver | null;
  readonly transaction: TransactionRef;
  /** Through a manager or repository that some caller gives, of whom nothing is known. */
  readonly isHandedIn: boolean;
  /** Which parameter of its function the call names as that transaction. */
  readonly handleParameter?: number | undefined;
  /** The call turns the ORM's own transaction on or off; undefined: it does not say. */
  readonly hasImplicitTransaction?: boolean | undefined;
  /** It is a change in memory, which is a write only where a caller's transaction ends with a flush. */
  readonly isStaged?: boolean;
  /** An ORM calls the function around it, and gives that the transaction which it is in. */
  readonly isHooked?: boolean;
  /** See `Write`. */
  readonly listenersBefore?: readonly string[] | undefined;
  /** It runs one of several statements, of which others only read, or is called on something of which nothing is known. */
  readonly isPerhaps?: boolean;
  /** Only the names of the package and of the call say so. */
  readonly isGuess?: boolean;
  /** It is a method of a package's base class that is given an ORM's repository. */
  readonly hasRepository?: boolean;
  /** Its SQL, or the row that it spells out, says that this is new; else the operation does. */
  readonly isInsert?: boolean;
  /** It gives the rows that it deletes: from then on, only the code has them. */
  readonly takesOut?: boolean;
  /** It changes columns of which none says what has become of the row: `price`, and not `sent_at`. */
  readonly marksNothing?: boolean;
  /** The columns for a state that its arguments set, each with its value if that is a fixed text. */
  readonly states?: ReadonlyMap<string, string | null>;
  /** It only says when somebody was there, or used something, or that a task runs. */
  readonly isSighting?: boolean;
  /** It only counts, renews or tidies up, as a lookup may do by the way. */
  readonly isUpkeep?: boolean;
  /** It makes the row where there is none, as its options say. */
  readonly mayInsert?: boolean;
  /** The event that the row is, where somebody publishes the rows of its table. */
  readonly event?: PublishEffect | undefined;
}

export interface PublishEffect extends At {
  readonly kind: 'publish';
  /** Its bus has `doctrine_transaction`, which flushes after the send. */
  readonly flushes?: boolean;
  /** The numbers of the kernels that send it, if others route its message differently. */
  readonly kernels?: readonly number[];
  /** The named function that publishes. */
  readonly publisher: FunctionRef;
  readonly bus: string;
  readonly transport: Transport;
  readonly destination: string | null;
  /** Its transport is unknown, but its client is given the address of a server. */
  readonly hasAddress?: boolean;
  /** Every name that its jobs can have, if the code tells. */
  readonly jobs?: readonly string[] | undefined;
  /** Of an in-process bus, which one of its kind. */
  readonly emitter?: Emitter;
  /** Of a queue in a database: which one, and the transaction that the job is stored in; undefined: none of the code's own. */
  readonly database?: Database | undefined;
  readonly joins?: TransactionRef | undefined;
  /** Some caller gives that transaction, of whom nothing is known. */
  readonly isHandedIn?: boolean;
  /** Which parameter of its function the call names as that transaction. */
  readonly handleParameter?: number | undefined;
  /** Where one call publishes to several destinations, which of the others it is. */
  readonly part?: number;
  readonly route: PublishRoute;
  /** On a bus that routes by class: the classes that the message may have, each with its ancestors. Empty if unknown. */
  readonly messageClasses?: readonly { readonly name: string; readonly ancestors: readonly string[] }[];
  /** The expression that becomes the message, in the function that publishes. */
  readonly message: MessageExpression | null;
  /** The parameter of that function that the message is made from. */
  readonly messageParameter: number | null;
  /** The call is not awaited, but the confirmation of the broker is. */
  readonly isConfirmed?: boolean;
  /** It always says the same, such as `'new'`. */
  readonly isConstant?: boolean;
  /** Identity of the integration event that is the message. */
  readonly event: string | null;
  readonly isRequest: boolean;
  /** A call of whoever listens: only what they publish can be lost. */
  readonly isSignal?: boolean;
  /** An object tells of itself, `this.emit('opened')`: its class is the emitter. */
  readonly isOfItself?: boolean;
  /** Only who is connected at that moment gets it. */
  readonly isFleeting?: boolean;
  /** What carries it, if that keeps no message. */
  readonly notKeptBy?: string;
  /** A job that runs again and again, which the code itself fixes. */
  readonly isSchedule?: boolean;
  /** The message that is being handled, sent again because that has failed. */
  readonly isRetry?: boolean;
  /** Its body is that of a message that the function was given. */
  readonly isReceived?: boolean;
  /** The rule by name on which `isRequest` rests, where that is set. */
  readonly heuristic?: HeuristicId;
  /** A request whose reply nobody looks at. */
  readonly isCommand: boolean;
  /** The function that asks gives the reply to its callers: whether anybody looks at it, they decide. */
  readonly givesReply?: boolean;
  /** Nothing is sent before somebody subscribes to the reply, and this function does not. */
  readonly isCold?: boolean;
  /** Nobody does: it is never sent. */
  readonly isUnsent?: boolean;
  /** The call makes its message itself, so that is no instance that was stored. */
  readonly makesMessage?: boolean;
  /** `event` is that of a `store` which got the same instance, and decides when it leaves. */
  readonly isStoredAhead?: boolean;
}

export interface StoreEffect extends At {
  readonly kind: 'store';
  readonly event: string | null;
  readonly type: string | null;
  readonly transaction: TransactionRef;
  /** A scope stores it and also lets the publish go on. */
  readonly isAlsoSent?: boolean;
  /** What the scope of one write that stores it states. */
  readonly protection?: Protection | undefined;
  /**
   * In PHP: the runtime knows the instance again at a dispatch that follows. That sends it after the commit, leaves it to
   * the relay, or only gets its id. `home` is the function of this call.
   */
  readonly ahead?: { readonly dispatch: 'sends' | 'is-left-out' | 'gets-id'; readonly home: Span } | undefined;
}

/** What a scope of the generated PHP code stores of the messages that are sent inside it. All others wait for its commit. */
export interface Capture {
  /** Its messages commit with the flush that a framework makes outside the hook. */
  readonly joinsHook?: boolean;
  /** Null: the scope around it decides. */
  readonly stage: 'dual-publish' | 'outbox-only' | null;
  /** `all`: whatever is published inside, on any client. `call`: the same, but only in a scope that lists `ClientCall`. */
  readonly classes: readonly string[] | 'all' | 'call';
  /** A deferred message for the same database joins its transaction. */
  readonly joinsDeferred?: boolean;
  /** Set for a scope of one write, which may begin after the writes that its messages announce. */
  readonly protection?: Protection | undefined;
}

/** Code that the analysis could not look into, as the two parts of a hint. */
export interface Gap {
  readonly reason: string;
  readonly fix: string;
}

/** A call whose callee is not known and that, by its name, may write or publish. */
export interface DoubtEffect extends At {
  readonly kind: 'doubt';
  /** The methods that the call may run and that are not followed there: it is in doubt only where one of them does such a thing. */
  readonly leftOut?: readonly FunctionFact[];
  readonly may: 'write' | 'publish';
  /** Told even where no write is near: a known name of a publish, called on something unknown. */
  readonly isTold: boolean;
  /** Set where the cause is code that was not analysed, not a receiver of unknown type. */
  readonly gap?: Gap;
  /** What would resolve it, if that is not the type of the receiver. */
  readonly advice?: string;
  /** The call, in short. */
  readonly text: string;
}

/** A unit of work takes note of a change, which the next flush writes. */
export interface StagedEffect extends At {
  readonly kind: 'staged';
  readonly orm: string;
  /** What it counts as inside a transaction that ends with a flush. */
  readonly write?: WriteEffect;
}

/** A call of the generated `isFirstDelivery`. */
export interface GuardEffect extends At {
  readonly kind: 'guard';
  /** Null for a claim, which covers the writes of any transaction. */
  readonly transaction: TransactionRef | null;
}

/** A query that changes nothing. It counts as no effect, and stays in the tree without the calls that lead to it. */
export interface ReadEffect extends Omit<At, 'awaited'> {
  readonly kind: 'read';
  readonly transaction: TransactionRef;
}

/** The `store` of an outbox event. */
export interface EventStore extends At {
  readonly kind: 'event-store';
  /** The call of `outboxEvent`. */
  readonly event: Span;
  /** The named function that contains the `store`. */
  readonly home: FunctionRef;
  readonly transaction: TransactionRef | 'unknown';
  /** What its publisher does. */
  readonly body: readonly Node[];
}

/** The `send` of an outbox event. */
export interface EventSend extends Omit<At, 'awaited'> {
  readonly kind: 'event-send';
  readonly event: Span;
}

export type Effect = WriteEffect | StagedEffect | PublishEffect | StoreEffect | DoubtEffect | GuardEffect;

/** What a run of a function does, in order, with the callees inlined. Shared between runs: never changed. */
export type Node =
  | Effect
  | ReadEffect
  | EventStore
  | EventSend
  | {
      readonly kind: 'open' | 'commit' | 'rollback';
      readonly transaction: Transaction;
      readonly span: Span;
      readonly line: number;
      /** It ends whichever transaction was last begun on the connection. */
      readonly endsInnermost?: boolean;
    }
  /** An ambient one joins one that is there, unless it is its own. `span`: the call that commits it, where another one made it. `holdsOthers`: whatever is opened inside is part of it. */
  | {
      readonly kind: 'scope';
      readonly transaction: Transaction;
      readonly ambient: 'no' | 'all' | 'handle';
      readonly body: readonly Node[];
      readonly line: number;
      readonly isOwn?: boolean;
      readonly span?: Span;
      readonly holdsOthers?: boolean;
      /** It joins any transaction that is open on the connection. */
      readonly isOfConnection?: boolean;
      /** It flushes the unit of work before it commits. */
      readonly flushes?: boolean;
      readonly capture?: Capture;
    }
  /** Runs in no ambient transaction. */
  | { readonly kind: 'outside'; readonly body: readonly Node[] }
  /** Runs after the commit of this transaction, or else of the ambient one. */
  | { readonly kind: 'deferred'; readonly body: readonly Node[]; readonly transaction: TransactionRef }
  | CallNode
  /** `label`: the one arm is a block that is left by its name. `isOnAmount`: it asks how many items there are. */
  | {
      readonly kind: 'choice';
      readonly arms: readonly (readonly Node[])[];
      readonly isSwitch?: boolean;
      readonly isOnAmount?: boolean;
      readonly label?: string;
    }
  /** `rows`: the entity or table whose rows it goes over. `hasItems`: each round is about something else. `isEndless`: nothing gets out of it. `readAt`: where its function reads the rows. */
  | {
      readonly kind: 'loop';
      readonly body: readonly Node[];
      readonly rows: string | null;
      readonly readAt?: number;
      readonly hasItems: boolean;
      readonly isEndless?: boolean;
      readonly label?: string;
    }
  /** A closure that a library runs in place: a return in it ends just it. `isApart`: a timer runs it, on its own; what follows has nothing to do with it. */
  | { readonly kind: 'inline'; readonly body: readonly Node[]; readonly isApart?: boolean }
  | {
      readonly kind: 'try';
      readonly block: readonly Node[];
      readonly handler: readonly Node[] | null;
      readonly finalizer: readonly Node[];
    }
  /** A chain of promises. Null: a failure of the first goes on to the caller. */
  | {
      readonly kind: 'chain';
      readonly first: readonly Node[];
      readonly fulfilled: readonly Node[];
      readonly rejected: readonly Node[] | null;
    }
  /** The code goes on before this is done; `until` names what may be waited for later. */
  | { readonly kind: 'unawaited'; readonly body: readonly Node[]; readonly until: string | null }
  /** That is done now; null: all that was started is. */
  | { readonly kind: 'settled'; readonly until: string | null }
  /** `says`: what is returned says how it went; `passes`: it is what this call has returned; `isEmpty`: it is nothing, or a failure. */
  | {
      readonly kind: 'exit';
      readonly by: 'return' | 'throw' | 'break' | 'continue';
      readonly label?: string;
      readonly says?: ReadonlyMap<string, boolean>;
      readonly passes?: CallNode;
      readonly isEmpty?: boolean;
    }
  /** On this path a call returned something of which this is so: it went only the ways that say that. */
  | { readonly kind: 'answered'; readonly call: CallNode; readonly name: string; readonly is: boolean }
  /** On this path the write turned out to have changed no row. */
  | { readonly kind: 'unwritten'; readonly write: WriteEffect }
  /** Some call that may throw. */
  | { readonly kind: 'risk' };

export interface CallNode {
  readonly kind: 'call';
  readonly span: Span;
  readonly line: number;
  /** Function that contains the call. */
  readonly caller: FunctionRef;
  readonly callee: FunctionRef;
  /** The function whose code the callee is part of, when it is a closure. */
  readonly home: FunctionRef;
  /** The caller goes on before the callee is done. */
  readonly detached: boolean;
  readonly body: readonly Node[];
  /** What was passed, and which parameter of the caller it is made from. */
  readonly args: readonly { readonly span: Span; readonly parameter: number | null }[];
  /** One of several implementations. */
  readonly isGuess: boolean;
  /** Of a call on a field that may hold an instance of several classes: which ones these are, and which one this call is on. */
  readonly among?: {
    readonly field: string;
    readonly classes: string;
    readonly chosen: string;
    /** By a key that the code does not tell. */ readonly isPicked?: boolean;
  };
  /** The numbers of the kernels that run this handler at once, if others route its message differently. */
  readonly kernels?: readonly number[];
  /** The in-process bus that calls it. */
  readonly bus?: string;
  /** It is an in-process bus of the project's own, which calls the subscribers. */
  readonly isOwnBus?: boolean;
  /** The callee reports its end through a callback. */
  readonly hasCallback?: boolean;
  /** What becomes of the result: absent, somebody looks at it. */
  readonly result?: 'dropped' | 'returned';
  /** Something is done with the result before: `ask().subscribe()`. */
  readonly isTaken?: boolean;
  /** An interceptor calls the handler that it is around, `next.handle()`, and looks at what that gives or not. */
  readonly intercepted?: 'seen' | 'unseen';
  /** The callee comes from a list on the handle of a transaction. */
  readonly isOnHandle?: boolean;
  /** It stands in a `catch`. */
  readonly isCaught?: boolean;
  /** It is told what to write: ``db.get(sql`UPDATE …`)``. */
  readonly isGivenChange?: boolean;
}

/** Kinds of effect, as bits of a set. `undo`: what ends a transaction or takes a write back. */
const BIT = {
  write: 1,
  publish: 2,
  store: 4,
  guard: 8,
  transaction: 16,
  undo: 32,
  doubt: 64,
  staged: 128,
  event: 256,
} as const satisfies Record<Effect['kind'] | 'transaction' | 'undo' | 'event', number>;

/** A set of kinds of effect. */
export type Kinds = number;

export const NO_KINDS: Kinds = 0;
export const DOUBTS_ONLY: Kinds = BIT.doubt;
export const STAGED_ONLY: Kinds = BIT.staged;

export function hasKind(kinds: Kinds, kind: keyof typeof BIT): boolean {
  return (kinds & BIT[kind]) !== 0;
}

/** Bodies of calls never change once they are made, and are shared by all callers. */
/** Kinds of effect in a tree, from some node on, closures and callees included. */
export function kindsIn(nodes: readonly Node[], from = 0): Kinds {
  let kinds = NO_KINDS;
  for (let index = from; index < nodes.length; index += 1) kinds |= kindsOf(nodes[index] as Node);
  return kinds;
}

function kindsOf(node: Node): Kinds {
  switch (node.kind) {
    case 'write':
    case 'publish':
    case 'store':
    case 'guard':
    case 'doubt':
    case 'staged':
      return BIT[node.kind];
    case 'open':
      return BIT.transaction;
    case 'commit':
    case 'rollback':
    case 'unwritten':
      return BIT.undo;
    case 'call':
      return kindsOfCall(node.body);
    case 'scope':
      return BIT.transaction | kindsIn(node.body);
    case 'event-store':
      return BIT.event | kindsIn(node.body);
    case 'event-send':
      return BIT.event;
    case 'exit':
    case 'risk':
      return NO_KINDS;
    default:
      return childrenOf(node).reduce((kinds, nodes) => kinds | kindsIn(nodes), NO_KINDS);
  }
}

/** Kinds of effect in the body of a call. */
export const kindsOfCall = oncePerObject(kindsIn);

/** The lists of nodes directly below a node. */
export function childrenOf(node: Node): readonly (readonly Node[])[] {
  switch (node.kind) {
    case 'scope':
    case 'outside':
    case 'deferred':
    case 'call':
    case 'loop':
    case 'inline':
    case 'unawaited':
    case 'event-store':
      return [node.body];
    case 'choice':
      return node.arms;
    case 'chain':
      return [node.first, node.fulfilled, node.rejected ?? []];
    case 'try':
      return [node.block, node.handler ?? [], node.finalizer];
    default:
      return [];
  }
}

/**
 * A transaction that is given a list of writes: `prisma.$transaction([order, event])`. Such a write does nothing where it is made, only when somebody
 * waits for it or gives it to a transaction (https://www.prisma.io/docs/orm/prisma-client/queries/transactions).
 */
export interface Batch {
  readonly writes: ReadonlySet<Node>;
  /** What runs in the transaction. */
  readonly body: Node[];
}

/** Which one an in-process bus is of those of its kind: the place where it was made, or its class and those above it. Empty: the code doesn't tell. */
export type Emitter = readonly string[];
