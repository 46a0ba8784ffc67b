import type { HeuristicId } from './heuristic.js';
import type { Ignored } from './ignore-comment.js';
import type { JobNames } from './jobs.js';
import type { Protection } from './outcome.js';
import { isSameSpan, type CallSite, type Place, type Span } from './place.js';
import type { Stake } from './stake.js';
import type { Warning } from './warning.js';

/** Order of commit and publish: see the glossary in docs/concepts.md. */
export type FindingKind = 'lost-event' | 'phantom-event';
export type Severity = 'error' | 'warning';
export type Confidence = 'high' | 'medium' | 'low';
/** Where a publish goes. `same-database` commits with the write and is safe inside its transaction. */
export type Transport = 'broker' | 'in-process' | 'same-database' | 'unknown';
/** Who calls the handler. */
export type Entry = 'http' | 'command' | 'subscriber' | 'cron' | 'unknown';
/** The bus of events that are stored in a table, from where a relay takes them. */
export const OUTBOX = 'outbox';

/** Where a handler stands on its way to the outbox; read from the code. */
export type Stage = 'legacy' | 'dual-publish' | 'outbox-only';

/** The function where a write and a publish meet. */
export interface Handler extends Place {
  /** `Class.method`, or the function's name. */
  readonly name: string;
  /** What its maintainer would call it, where that is not `name`. Only shown: ids and stored records go by `name`. */
  readonly title?: string;
  readonly entry: Entry;
  /** The whole function, decorators excluded. Internal. */
  readonly span: Span;
}

/** How a publish reaches its destination: what the relay has to repeat. Fields that the code does not tell are null. */
export interface PublishRoute {
  /** `nest`: ClientProxy.emit; `amqp`: an exchange or a queue of RabbitMQ. */
  readonly transport: 'nest' | 'amqp' | 'unknown';
  /** Injection token of the Nest client: a string token, or a class or constant name. */
  readonly client: string | null;
  readonly pattern: string | null;
  readonly exchange: string | null;
  readonly routingKey: string | null;
  readonly queue: string | null;
  /** The code tells one destination of several: `process.env.EXCHANGE ?? 'orders'`. */
  readonly varies?: true;
}

/** The expression in the handler (or in the function of the publish, when it is the handler) that becomes the message body. */
export interface MessageExpression {
  readonly span: Span;
  /** What the project makes of it before the bus gets it: `Buffer.from(JSON.stringify(x))` is `json-buffer` and `span` covers just `x`. */
  readonly encoding: 'plain' | 'json-string' | 'json-buffer';
}

export interface Publish extends Place, JobNames {
  readonly bus: string;
  /** The name for people where several libraries share the id of a bus: `bull` for `bullmq`. */
  readonly library?: string;
  readonly transport: Transport;
  /** Pattern, exchange, routing key or event class; null when the code does not tell. */
  readonly destination: string | null;
  /** The job's name in Bull or BullMQ, if the code fixes exactly one. */
  readonly job?: string;
  /** What the project's own wrapper calls the job, where the queue is not known and all its jobs have one name. Only shown. */
  readonly jobTitle?: string;
  readonly awaited: boolean;
  /** Call sites from the handler down to the publish, outermost first; empty when the handler publishes itself. */
  readonly path: readonly CallSite[];
  /** The publish call. Internal. */
  readonly span: Span;
  /** Internal. */
  readonly message: MessageExpression | null;
  /** Internal. */
  readonly route: PublishRoute;
  /** In PHP: the fully qualified classes that the message may have. Absent if the code does not tell. Internal. */
  readonly messageClasses?: readonly string[];
  /** A request whose reply nobody looks at: it acts as an event, and can't be relayed as one. Internal. */
  readonly isCommand: boolean;
}

/** The transaction that an effect runs in, as the handler sees it. */
export interface TransactionSite {
  /** `callback`: `dataSource.transaction(cb)`; `query-runner`: start/commit; `ambient`: decorator or runInTransaction of a CLS library. */
  readonly style: 'callback' | 'query-runner' | 'ambient';
  /** The call that opens it, or the decorator. */
  readonly span: Span;
  /** Function that contains the opening call. */
  readonly function: string;
}

export interface Write extends Place {
  readonly orm: string;
  readonly operation: string;
  /** Entity or table; null when the code does not tell. */
  readonly target: string | null;
  readonly path: readonly CallSite[];
  /** The write call. Internal. */
  readonly span: Span;
  /** The expression the write is called on, e.g. `this.orders` in `this.orders.save(order)`. Internal. */
  readonly receiver: Receiver | null;
  /** Internal. Null: autocommit. */
  readonly transaction: TransactionSite | null;
  /** Internal. Set if the transaction depends on who calls the handler: all that were seen. */
  readonly transactions?: readonly (TransactionSite | null)[];
  /** What had become of it when the event was published; `after`: it came later. Internal. */
  readonly order: WriteOrder;
  /** Of a bundle's flush that the runtime can hold for a hook: the listeners that run first, and prevent that. Internal. */
  readonly listenersBefore?: readonly string[];
}

export function transactionsOf({ transaction, transactions }: Write): readonly (TransactionSite | null)[] {
  return transactions ?? [transaction];
}

export type WriteOrder = 'committed' | 'pending' | 'started' | 'after';

/** A receiver resolved to a type of an ORM. */
export interface Receiver {
  readonly span: Span;
  /** Module and export of its type, e.g. `typeorm` and `Repository`. */
  readonly module: string;
  readonly type: string;
  /** The client that the receiver is a member of: `prisma` in `prisma.order`. */
  readonly owner?: Span;
  /** @internal Set if only its use shows its type. `package` has made it; null if its origin is not known. */
  readonly usedAs?: { readonly package: string | null } | undefined;
}

/** One numbered step of the proof that a finding is real. */
export interface WitnessStep extends Place {
  readonly step: number;
  readonly role: 'entry' | 'call' | 'write' | 'open' | 'commit' | 'crash' | 'publish';
  readonly text: string;
}

export interface Finding {
  /** Fingerprint over symbols, never line numbers: 12 hex digits. */
  readonly id: string;
  readonly kind: FindingKind;
  readonly severity: Severity;
  readonly confidence: Confidence;
  /** Set if only this evidence keeps it from being an error. It can be rewritten like one, and a baseline lists it. */
  readonly warning?: Warning;
  /** Set if a comment leaves it on purpose. It is then a warning. */
  readonly ignored?: Ignored;
  readonly stake?: Stake;
  readonly handler: Handler;
  readonly publish: Publish;
  readonly writes: readonly Write[];
  readonly witness: readonly WitnessStep[];
  readonly stage: Stage;
  /** Missing if its scope commits all or nothing, and without a scope. */
  readonly partialCommits?: readonly PartialCommit[];
  /** Set if a scope of one write or an `outboxEvent` stores its message. With a gap, it is still a finding at outbox-only. */
  readonly protection?: Protection;
  /** On Node: what that scope's options state, which may be more than `protection`. Internal. */
  readonly statedProtection?: Protection;
  /** A write that has committed at the publish in some runs is still uncommitted in others. Internal. */
  readonly mayBeUncommitted?: true;
  /** Only a setting puts the publish in the place of a write to the project's own outbox. Internal. */
  readonly bypassesOwnOutbox?: true;
  /** A package without an adapter writes or publishes, as its names and the arguments of its constructor show. Internal. */
  readonly isConfirmedGuess?: true;
  /** The handler makes several writes for the event that share no transaction. Internal. */
  readonly hasSeparateWrites?: true;
  /** The writes by which its publisher notes the event in a log table. They are not among `writes`. Internal. */
  readonly logWrites?: readonly Span[];
  /** Set in the explicit form. Internal. */
  readonly event?: StoringEvent;
}

/** The `outboxEvent` whose `store` runs a publish. */
export interface StoringEvent {
  /** Its call. */
  readonly span: Span;
  /** Its publisher queries or sends before this publish, which is then not stored in the transaction. */
  readonly isLate: boolean;
  /** What its writes allow, whatever the event's options state. */
  readonly protection: Protection;
  /** What keeps it from `all-writes`. */
  readonly culprit?: Pick<EventFault, 'cause' | 'span' | 'line'>;
}

/** A mistake in a handler of the explicit form. */
export interface EventFault extends Place {
  readonly cause:
    | 'no-database'
    | 'write-without-handle'
    | 'query-without-handle'
    | 'earlier-write'
    | 'handle-unknown'
    | 'store-not-awaited'
    | 'send-missing'
    | 'send-in-transaction'
    | 'publisher-waits'
    | 'not-captured'
    | 'no-route';
  /** The call that is wrong, and its text in short. */
  readonly span: Span;
  readonly text: string;
  /** The call of `outboxEvent`, and the function that has it. */
  readonly event: Span;
  readonly handler: string;
}

/** How a scope can commit a write without its event: after an error, or in the middle of its work. */
export type PartialCommit = 'keep' | 'commit-so-far';

/** A publish that was looked at and is no finding. */
export interface SafePublish extends Place, JobNames {
  readonly bus: string;
  readonly library?: string;
  readonly reason: SafeReason;
  /** The rule by name that keeps it from being a finding, if it is one that does. */
  readonly heuristic?: HeuristicId;
  /** Pattern, exchange, event class or message type; null when the code does not tell. */
  readonly destination: string | null;
  /** As of a finding, at outbox-only. */
  readonly partialCommits?: readonly PartialCommit[];
  readonly protection?: Protection;
  /** At outbox-only on Node: the dual write that a scope of one write has made safe. Internal. */
  readonly finding?: Finding;
  /** The function around it. Internal. */
  readonly handler: Handler | null;
  /** Internal. */
  readonly span: Span;
}

/** Why a publish is no finding. */
export type SafeReason =
  /** No write is reached by the functions that reach this publish. */
  | 'no-write'
  /** Write and publish stand in branches that exclude each other. */
  | 'exclusive-branches'
  /** The queue lives in the database and joins the transaction of the write. */
  | 'same-transaction'
  /** The event is stored in the outbox with the write, and only there. */
  | 'outbox-store'
  /** The publish is the relay's own. */
  | 'relay'
  /** Request and reply: the caller waits for the result. */
  | 'request-reply'
  /** A request that sends nothing before somebody subscribes to the reply, and nobody does. */
  | 'never-sent'
  /** A message is sent again because handling it has failed: the broker keeps it until then. */
  | 'retry'
  /** A job that runs again and again, which the code itself fixes: starting the service once more makes the same. */
  | 'fixed-schedule'
  /** Write and publish are two steps of the start of a service, which takes both again when it is started once more. */
  | 'start-up'
  /** It stays in the process, and all that its subscribers do is to look on: they log, measure, keep a cache or push to browsers. */
  | 'observed-only'
  /** No transport takes the message: its handlers run at once, and are followed like calls. */
  | 'synchronous'
  /** In a test. */
  | 'test';

/** The part of a worker that handles the jobs of some names. */
export interface JobBranch {
  /** Empty if they are not known, as for a `default`. */
  readonly jobs: readonly string[];
  /** From its first label to its last expression. */
  readonly span: Span;
  readonly line: number;
  readonly endLine: number;
  /** It only logs or throws. */
  readonly isIdle: boolean;
}

export interface Subscriber extends Place, JobNames {
  readonly name: string;
  readonly bus: string;
  readonly destination: string | null;
  /** Of Bull's processor for `*`: the names that other processors of its class take. Internal. */
  readonly exceptJobs?: readonly string[];
  /** Whether all of its writes are behind the inbox, in the transaction that asks it. */
  readonly inbox: boolean;
  /** If it switches on the job's name and only some branches have an inbox: their job names. `inbox` is then false. */
  readonly inboxJobs?: readonly string[];
  /** Why its function cannot be read, if so. `inbox` is then false. */
  readonly unread?: string;
  /** Set if it switches on the job's name. Internal. */
  readonly branches?: readonly JobBranch[];
  /** Set by a command that is about the branch of this job only. Internal. */
  readonly onlyJob?: string;
  /** For a processor that is given as a path: the file that its own process loads. Internal. */
  readonly sandbox?: string;
  /** Whether its inbox can read an id that is not in the body. Set in a scan's output, and for a subscriber of another project. */
  readonly readsHeaders?: boolean;
  /** If it asks the inbox, the writes that are not. Internal. */
  readonly unguardedWrites?: readonly Place[];
  /** Why it needs no inbox, if a comment `outboxify-idempotent: <reason>` in it says so. */
  readonly idempotent?: string;
  /** The call by which a wrapper of the project hands it the message. Internal. */
  readonly via?: Span;
  /** The function of its file that it calls, if it is a callback and makes no other call. Its inbox may be there. Internal. */
  readonly forwardsTo?: { readonly name: string; readonly span: Span };
  /** It is a callback or a loop, and `name` is that of the function around it, such as `onModuleInit`. Internal. */
  readonly isInline?: boolean;
  /** It takes the messages of a subscription in a loop. Internal. */
  readonly isLoop?: boolean;
  /** Set if it is in another repository: the scan file that lists it. Internal. */
  readonly scanFile?: string;
  /** Whether it reaches a write. */
  readonly writes: boolean;
  /** The function. Internal. */
  readonly span: Span;
}

/** Whether a subscriber has an inbox, for all of its messages or for some jobs. */
export function usesInbox({ inbox, inboxJobs }: Subscriber): boolean {
  return inbox || inboxJobs !== undefined;
}

/** Whether a second copy of a message does no harm to a subscriber. */
export function bearsCopies({ inbox, idempotent }: Subscriber): boolean {
  return inbox || idempotent !== undefined;
}

/** A call of the generated `store`. Its `jobs` are all that the project stores under its type. */
export interface StoredEvent extends Place, JobNames {
  /** Message type; null if it is computed. */
  readonly type: string | null;
  /** The functions from the entry point down to the call. The first is in the service that needs the route. */
  readonly callers: readonly Span[];
}

/** Something that could be a publish or a write and that the analysis can't resolve. */
export interface Unresolved extends Place {
  readonly text: string;
  /** Why it is unresolved, as a clause without a place. Reports group by it, so places with one remedy share it. */
  readonly cause: string;
  /** What would resolve it. */
  readonly hint: string;
  /** A publish depends on code that was not analysed: an unresolved import, a hook that is not modelled, a skipped file. */
  readonly isGap?: boolean;
  /** Set if it is a publish that no known write reaches, but a library may call. Internal. */
  readonly unpaired?: SafePublish;
}

/** Returns the publishes that are no findings: the safe ones, and those that are unresolved only for their callers. */
export function otherPublishes(result: {
  readonly safe: readonly SafePublish[];
  readonly unresolved: readonly Unresolved[];
}): readonly SafePublish[] {
  return [...result.safe, ...result.unresolved.flatMap(({ unpaired }) => unpaired ?? [])];
}

/** Returns the findings, with those that a scope or an outbox event has made safe at outbox-only. */
export function listAllFindings(result: {
  readonly findings: readonly Finding[];
  readonly safe: readonly SafePublish[];
}): readonly Finding[] {
  return [...result.findings, ...result.safe.flatMap(({ finding }) => finding ?? [])];
}

/** What the analysis says of a call inside a function, for the codemods. */
export interface ResolvedCall {
  readonly span: Span;
  readonly awaited: boolean;
  readonly callee:
    | { readonly kind: 'project'; readonly functions: readonly FunctionRef[] }
    | {
        readonly kind: 'external';
        readonly module: string;
        readonly type: string | null;
        readonly member: string | null;
      }
    /** `isOfLanguage`: of a list, a map or a text, which live no longer than the process. `package`: where the receiver comes from. */
    | { readonly kind: 'unknown'; readonly text: string; readonly isOfLanguage?: boolean; readonly package?: string };
  /** The receiver, when its type is known to an ORM adapter. */
  readonly receiver: Receiver | null;
  /** Everything that a run of this call can do. */
  readonly effects: {
    readonly write: boolean;
    /** A database read through an ORM. */
    readonly read: boolean;
    readonly publish: boolean;
    readonly store: boolean;
    readonly transaction: boolean;
    /** It may do more, as a statement does whose SQL is not known. */
    readonly doubt?: true;
  };
  /** Of a publish to an in-process bus: the listeners of each event that it may publish. */
  readonly deliveries?: readonly InProcessDelivery[];
}

export interface InProcessDelivery {
  /** Null if the code does not tell, in which case the listeners are not known. */
  readonly destination: string | null;
  readonly listeners: readonly FunctionRef[];
  /** Whether the bus always runs them in a transaction that ends with a flush, as `doctrine_transaction` does. */
  readonly isTransactional?: boolean;
}

/** A function of the project. */
export interface FunctionRef {
  readonly name: string;
  readonly file: string;
  readonly line: number;
  readonly span: Span;
  /** Class name when it is a method. */
  readonly className: string | null;
}

/**
 * Whether the finding is one to mend with the outbox. What stays in the process is a warning: no outbox can carry it. So is what rests on the
 * names of packages: nobody should rewrite a handler, or have a build fail, on a guess.
 */
export function isForOutbox({ publish, confidence }: Pick<Finding, 'publish' | 'confidence'>): boolean {
  return publish.transport !== 'in-process' && confidence !== 'low';
}

/** The `bus` of a message that Symfony's Mailer or Notifier dispatches for its caller. */
export const MAILER = 'mailer';
export const NOTIFIER = 'notifier';

export function isNotification({ bus }: { readonly bus: string }): boolean {
  return bus === NOTIFIER;
}

/** Whether Messenger sends the message: the project dispatches it, or Symfony's Mailer does. */
export function isOnMessenger({ bus }: { readonly bus: string }): boolean {
  return bus === 'messenger' || bus === MAILER;
}

/** Whether a rewrite can store the finding's message. A notification is a dual write too, but has no part in its handler's rewrite or stage. */
export function isStorable(finding: Pick<Finding, 'publish' | 'confidence'>): boolean {
  return isForOutbox(finding) && !isNotification(finding.publish);
}

/** Returns a finding that is for the outbox: the given one, or the one in which a listener passes its event to a broker. */
export function brokerFindingOf(all: readonly Finding[], finding: Finding): Finding | undefined {
  if (isForOutbox(finding)) return finding;
  return all.find(
    (other) =>
      isForOutbox(other) &&
      isSameSpan(other.handler.span, finding.handler.span) &&
      other.publish.path.some(({ span }) => isSameSpan(span, finding.publish.span)),
  );
}

/** Returns the name under which subscribers and the outbox know an event, or null if the code does not tell. */
export function findEventName({ route, destination }: Publish): string | null {
  // A fanout exchange is published to with an empty routing key: that names nothing.
  return (
    [route.pattern, route.routingKey, route.queue, destination].find((name) => name !== null && name !== '') ?? null
  );
}

/** Returns the name by which people know the bus of a publish. */
export function busLabel({ bus, library }: Pick<Publish, 'bus' | 'library'>): string {
  return library ?? bus;
}
