// The options of both kinds of scope. A quiet scope rolls nothing back; a scope of one transaction commits all or nothing.
import type { CapturedRoute } from '../../message/delivery.js';
import type { Origin } from '../../prove/trace-text.js';

/** How the code treated a publish: it awaited it, awaited it and caught its error, or did not wait. */
export type SendMode = 'awaited' | 'caught' | 'unawaited';

/** The route of each event that a handler may publish. */
export type Routes = CapturedRoute | readonly CapturedRoute[];

/** The options of either kind of scope. */
export interface CommonOptions {
  /** At `dual-publish`, a message is stored and also sent after the commit. At `outbox-only`, only the relay sends it. */
  readonly stage: 'dual-publish' | 'outbox-only';
  /** The routes of the events that the work may publish. */
  readonly events: readonly CapturedRoute[];
  /** What a failed send does, for all events or by type. An `awaited` send (the default) passes its error on; the others log it. */
  readonly send?: SendMode | Readonly<Record<string, SendMode>>;
  /** With a joined pool: an outage of the broker is logged, and recovery sends the event. After any other error of a send, no event follows. */
  readonly recover?: boolean;
  /** With a joined pool: how long the work may send no statement before the scope commits early. The default is about 10 ms in a quiet scope, and 5 s otherwise. */
  readonly idleMs?: number;
}

/** The options that only a quiet scope has. */
export interface QuietOptions {
  /** States which writes commit with a message, for all events or by type; by default, all writes. Unless it is `gap`, a message that is stored after its write has committed is logged and counted. */
  readonly protection?: 'last-write' | 'gap' | Readonly<Record<string, 'all-writes' | 'last-write' | 'gap'>>;
  /** Which writes wait for a message before they commit: those before the first message, or none. By default, each does. */
  readonly holds?: 'until-send' | 'none';
  /** At `dual-publish`: sends each message before it is stored, so that no later call overtakes it. */
  readonly sendFirst?: boolean;
  /** The types whose sends wait for the next send or commit, so that their rows are stored together. `true` means all types. */
  readonly defer?: true | readonly string[];
  /** Deletes the row of a message that an error has kept from being sent, because other code may undo the work. */
  readonly withdraw?: boolean;
  /** `true`: the work runs in its caller's transaction, and its sends follow that commit. `false`: they wait for no transaction. */
  readonly inTransaction?: boolean;
}

/** The options that only a scope of one transaction has. */
export interface TransactionOptions {
  /** Gives each query a savepoint, for work that catches a database error and goes on. */
  readonly savepoints?: boolean;
  /** For MySQL, where reads would otherwise see the database as the first one did. A scope inside another has that one's level. */
  readonly isolation?: 'read-committed';
  /** With a joined pool: runs the work again after a deadlock or write conflict. Only for work without other effects. */
  readonly retry?: boolean;
  /** With a joined pool: if the work throws, what it has written and published so far commits before the error is thrown on. */
  readonly keep?: boolean;
}

type Without<Options> = { readonly [Name in keyof Options]?: never };

/** The options of `withOutbox` for a quiet scope, which needs a joined pool. */
export interface QuietScopeOptions extends CommonOptions, QuietOptions, Without<TransactionOptions> {
  /** Nothing is rolled back, and each message is stored, committed and sent where the work publishes it. */
  readonly quiet: true;
}

/** The options of `withOutbox` for a scope of one transaction. */
export interface TransactionScopeOptions extends CommonOptions, TransactionOptions, Without<QuietOptions> {
  /** Leave it out for this kind of scope. */
  readonly quiet?: false;
}

/** The options of `withOutbox`. `quiet` chooses the kind of scope, and an option of the other kind does not compile. */
export type ScopeOptions = QuietScopeOptions | TransactionScopeOptions;

/** The options of `dualPublish` and `storeOnly`, which open a quiet scope. */
export interface HandlerOptions extends QuietOptions, Pick<CommonOptions, 'send' | 'idleMs'> {}

/** The options of one level of a scope as the runtime reads them, with those that it sets itself. */
export interface LevelOptions extends CommonOptions, QuietOptions, TransactionOptions {
  readonly quiet?: boolean;
  /** Set by `withInbox`, whose own level stores no messages: whether its transaction holds a record of the delivery. */
  readonly inbox?: 'recorded' | 'unrecorded';
  /** Set by `withInbox`. */
  readonly record?: 'before' | 'last';
  /** Set for a level that `OUTBOX_SCOPES` has switched off inside an open scope. It stores no messages. */
  readonly isOff?: boolean;
  /** In a trace: where the application opens the scope. */
  readonly origin?: Origin;
}

/** Returns the options of `withOutbox` that `dualPublish` and `storeOnly` stand for. */
export function toScopeOptions(
  stage: CommonOptions['stage'],
  routes: Routes,
  options: HandlerOptions,
): QuietScopeOptions {
  const events = new Array<CapturedRoute>().concat(routes);
  return { ...options, stage, events, quiet: true, recover: options.withdraw !== true };
}
