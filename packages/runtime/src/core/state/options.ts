// The options of both kinds of scope. A scope of one write rolls nothing back; a scope of one transaction commits all or nothing.
import type { CapturedRoute } from '../../message/delivery.js';
import type { Origin } from '../../prove/trace-text.js';

/**
 * How the handler treats a publish: it awaits it (`awaited`), awaits it and catches its error (`caught`), or does not
 * wait (`unawaited`).
 */
export type SendMode = 'awaited' | 'caught' | 'unawaited';

/** One route, or an array with a route for each event that the handler may publish. */
export type Routes = CapturedRoute | readonly CapturedRoute[];

/** The options of either kind of scope. */
export interface CommonOptions {
  /** At `dual-publish`, a message is stored and also sent after the commit. At `outbox-only`, only the relay sends it. */
  readonly stage: 'dual-publish' | 'outbox-only';
  /** The routes of the events that the work may publish. */
  readonly events: readonly CapturedRoute[];
  /**
   * How a send's error is handled if recovery does not take over, for all events or by type. An `awaited` send (the
   * default) passes it on. For `caught` and `unawaited`, the scope logs an error that it cannot pass to the publish
   * call.
   */
  readonly send?: SendMode | Readonly<Record<string, SendMode>>;
  /**
   * If the broker is down, logs the error and leaves the event to recovery. After any other send error, the row is
   * deleted. It needs a joined pool and `startRecovery`.
   */
  readonly recover?: boolean;
  /**
   * With a joined pool: the scope commits early if the work runs no query for this many milliseconds. The default is
   * about 10 in a scope of one write, and 5,000 otherwise.
   */
  readonly idleMs?: number;
}

/** The options that only a scope of one write has. */
export interface OneWriteOptions {
  /**
   * Declares which writes commit together with a message, for all events or by type. The default is all writes. It
   * affects only reporting: unless it is `gap`, a message that is stored after its write has committed is logged and
   * counted. `conditional` says that this is expected in some runs, so it fails no proof and raises no alert.
   */
  readonly protection?:
    | 'last-write'
    | 'conditional'
    | 'gap'
    | Readonly<Record<string, 'all-writes' | 'last-write' | 'conditional' | 'gap'>>;
  /** With `none`, no write has its commit delayed for a message. */
  readonly holds?: 'none';
  /** At `dual-publish`: sends each message before it is stored, so that no later call overtakes it. */
  readonly sendFirst?: boolean;
  /** The types whose sends wait for the next send or commit, so that their rows are stored together. `true` means all routes of this scope. It also applies inside a helper's scope, unless that has `withdraw`. */
  readonly defer?: true | readonly string[];
  /** If a send fails, deletes its row and does not leave it to recovery. Use it if your code undoes the write after that error. */
  readonly withdraw?: boolean;
  /**
   * Set it to `true` if the handler runs in its caller's transaction, so that sends wait for that commit. With `false`,
   * sends never wait for a transaction that your code has opened.
   */
  readonly inTransaction?: boolean;
}

/** The options that only a scope of one transaction has. */
export interface TransactionOptions {
  /** Gives each query a savepoint, for work that catches a database error and goes on. */
  readonly savepoints?: boolean;
  /**
   * On MySQL, `read-committed` lets each read see the latest commits instead of a snapshot. A nested scope has the
   * outer scope's level.
   */
  readonly isolation?: 'read-committed';
  /** With a joined pool: runs the work again after a deadlock or write conflict. Only for work without other effects. */
  readonly retry?: boolean;
  /** With a joined pool: if the work throws, its writes and messages so far are committed, and the error is then rethrown. */
  readonly keep?: boolean;
}

type Without<Options> = { readonly [Name in keyof Options]?: never };

/** The options of `withOutbox` for a scope of one write, which needs a joined pool. */
export interface QuietScopeOptions extends CommonOptions, OneWriteOptions, Without<TransactionOptions> {
  /** Nothing is rolled back, and each message is stored, committed and sent where the work publishes it. */
  readonly quiet: true;
}

/** The options of `withOutbox` for a scope of one transaction. */
export interface TransactionScopeOptions extends CommonOptions, TransactionOptions, Without<OneWriteOptions> {
  /** Leave it out for this kind of scope. */
  readonly quiet?: false;
}

/** The options of both kinds of scope together. It allows wrong combinations, so prefer the type of one kind. */
export interface ScopeOptions extends CommonOptions, OneWriteOptions, TransactionOptions {
  /** Chooses the kind of scope. */
  readonly quiet?: boolean;
}

/** Accepts a value that was declared with every field of `ScopeOptions`, but no object literal that names only some. */
export type IfDeclared<Given> = Given & (keyof ScopeOptions extends keyof Given ? unknown : never);

/** The options of `dualPublish` and `storeOnly`, which open a scope of one write. */
export interface HandlerOptions extends OneWriteOptions, Pick<CommonOptions, 'send' | 'idleMs'> {
  /** Also adds `eventId` to a JSON body where the message has headers. An inbox that reads only the body needs that. */
  readonly idInBody?: boolean;
}

/** The options of one level of a scope as the runtime reads them, with those that it sets itself. */
export interface LevelOptions extends ScopeOptions {
  /** Set by `withInbox`, whose own level stores no messages: whether its transaction holds a record of the delivery. */
  readonly inbox?: 'recorded' | 'unrecorded';
  /** Set by `withInbox`. */
  readonly record?: 'before' | 'last';
  /** Set for a level that `OUTBOX_SCOPES` has switched off inside an open scope. It stores no messages. */
  readonly isOff?: boolean;
  /** Set by `outboxEvent`. A joined pool leaves such a scope alone. */
  readonly isUnjoined?: boolean;
  /** Set by `outboxEvent`, in place of what follows from the message. */
  readonly aggregate?: { readonly type?: string | undefined; readonly id?: string | number | undefined };
  /** See `HandlerOptions`. */
  readonly idInBody?: boolean;
  /** Where the application opens the scope. */
  readonly origin?: Origin;
}

/** Returns the options of `withOutbox` that `dualPublish` and `storeOnly` stand for. */
export function toScopeOptions(
  stage: CommonOptions['stage'],
  routes: Routes,
  options: HandlerOptions,
): QuietScopeOptions {
  const events = ([] as CapturedRoute[]).concat(routes);
  return Object.assign({}, options, { stage, events, quiet: true as const, recover: options.withdraw !== true });
}

export function defers({ defer }: LevelOptions, type: string | undefined): boolean {
  return defer === true || (type !== undefined && defer?.includes(type) === true);
}
