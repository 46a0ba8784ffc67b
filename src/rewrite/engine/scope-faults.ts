/** What `check` finds when it plans a rewritten handler again, in either language. */
import type { Finding, Handler } from '../../core/finding.js';
import { invocation, shellWord } from '../../core/invocation.js';
import type { Protection } from '../../core/outcome.js';
import type { Place } from '../../core/place.js';
import { Refusal } from '../../editing/refusal.js';
import type { CodemodContext, HandlerFindings } from './codemod.js';
import { contextFor, type RewriteInput } from './context.js';
import { toRefusal } from './internal-error.js';

/** The call or the write that a fault is about. */
export interface Culprit extends Place {
  /** Its text and place, for a message. */
  readonly description: string;
}

export type FaultCause =
  /** An outside call or `commitSoFar()` commits the last write before its message is stored. */
  | 'early-commit'
  /** The scope waits for a call that may do so. */
  | 'unknown-wait'
  /** The last write can commit without its message for another reason. The culprit's description says which. */
  | 'weak-spot'
  /** A message is published in a transaction that its scope does not notice. */
  | 'second-connection'
  /** A message follows several writes that commit separately. */
  | 'further-write'
  /** The last write is not in the scope. */
  | 'write-outside'
  /** The last write goes through a client that is not joined. The culprit's description says which. */
  | 'unjoined-write'
  /** The same, if the code does not show whether that client is joined. */
  | 'unknown-client'
  /** A call that the runtime cannot delay runs while a write is held. */
  | 'call-in-hold'
  /** A message is stored before its write. */
  | 'stored-ahead'
  /** The scope enters a limiter that other requests share. */
  | 'shared-limiter'
  /** Code waits for a message's effect inside the transaction that the message follows. */
  | 'awaited-job'
  /** A message follows a commit, although it tells of a failure, or another call to its broker needs it earlier. */
  | 'moved-send'
  /** A message waits for a write that it is not about, and is dropped if that fails. */
  | 'unrelated-write'
  /** A publish is in a callback that may run after the commit. */
  | 'later-callback'
  /** The explicit form's transaction is open while a listener tells others of its flush. */
  | 'observed-flush'
  /** A `store` is not in the transaction of its handler's write. */
  | 'store-outside'
  /** A dispatch follows a `store` of its class, but not with that instance. */
  | 'id-lost'
  /** A `store` has no dispatch, or one under other conditions or with other stamps. */
  | 'other-dispatch'
  /** A rewrite has written the explicit form where it does not fit. The culprit's description says why. */
  | 'unfit-patch'
  /** A patch by hand needs its row before the commit, and the service has `insertsAtCommit`. */
  | 'early-insert'
  /** An outside call runs in the transaction that a patch has added. Here and below, the culprit's description is a sentence. */
  | 'call-in-transaction'
  /** The database has no transaction to share with the outbox. */
  | 'no-transaction'
  /** Any other mistake around an `outboxEvent`. */
  | 'misused-event'
  /** The planning has failed. The culprit is the handler, and its description the reason. */
  | 'not-planned';

export interface ScopeFault {
  readonly cause: FaultCause;
  readonly handler: Handler;
  /** The protection that the scope states, if the fault concerns that. */
  readonly stated?: Protection | undefined;
  readonly culprit: Culprit;
  /** The mistake as a sentence, if the culprit's description only cites code. */
  readonly problem?: string;
  /** What to do, if the cause does not tell. */
  readonly fix?: string;
}

/** Names the commands that redo a rewrite. */
export function describeRedo({ name }: Handler): string {
  const rewrite = `${invocation} rewrite ${shellWord(name)}`;
  return `Run '${rewrite} --undo --write', and then '${rewrite} --to dual-publish --write'.`;
}

/** Checks each handler of some findings. An error in one becomes its fault `not-planned`, so that the others go on. */
export function recheckEach(
  input: RewriteInput,
  findings: readonly Finding[],
  recheck: (findings: HandlerFindings, context: CodemodContext) => readonly ScopeFault[],
): readonly ScopeFault[] {
  const byHandler = Map.groupBy(findings, ({ handler }) => `${handler.file}:${handler.span.start}`);
  return [...byHandler.values()].flatMap(([first, ...rest]): readonly ScopeFault[] => {
    if (first === undefined) return [];
    const { handler } = first;
    try {
      return recheck([first, ...rest], contextFor(input, handler.file, {}));
    } catch (error) {
      const description = error instanceof Refusal ? error.message : toRefusal(error, handler, 'check').message;
      return [{ cause: 'not-planned', handler, culprit: { file: handler.file, line: handler.line, description } }];
    }
  });
}
