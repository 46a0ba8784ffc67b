/**
 * Chooses between the two kinds of inbox, in both languages.
 *
 * A claim commits before the work, and leaves the work as it is. A record in the work's transaction makes the writes
 * happen exactly once, but holds a connection and rolls back after an error, so it suits only plain work.
 */
import { note } from '../../core/note.js';
import type { CodemodContext, Planned } from './codemod.js';

/** The id of the codemod that writes a claim. */
export const INBOX_CLAIM = 'inbox-claim';

/** How to plan each kind for one subscriber. A kind is planned only when it is needed. */
export interface InboxKinds {
  transaction(): Planned;
  /** Whether the work is known to only query and publish, without any guess. */
  isPlain(): boolean;
  claim(): Planned;
}

/** Returns the transaction if the user asks for it, or if it fits plain work without a question. Otherwise the claim. */
export function chooseInbox(kinds: InboxKinds, { transaction, idempotent }: CodemodContext): Planned {
  if (transaction === true || idempotent !== null) return kinds.transaction();
  const planned = transaction === undefined && kinds.isPlain() ? kinds.transaction() : null;
  return planned !== null && isUnconditional(planned) ? planned : kinds.claim();
}

/** Whether the user has answered that the subscriber needs no inbox. It then gets only a comment. */
export function isAnsweredIdempotent({ answers = {} }: { readonly answers?: CodemodContext['answers'] }): boolean {
  return Object.values(answers).includes('idempotent');
}

/** A service that cannot claim gets the transaction, and a warning that says why. */
export function inPlaceOfClaim({ codemod, result }: Planned, warning: string): Planned {
  if (result.kind !== 'edits' || isAnsweredIdempotent(result)) return { codemod, result };
  return { codemod, result: { ...result, followUps: [...result.followUps, note('warning', warning)] } };
}

/** Whether a plan has simple edits that rest on no answer, default or warning. */
function isUnconditional({ result }: Planned): boolean {
  if (result.kind !== 'edits' || result.isIntricate === true || Object.keys(result.answers ?? {}).length > 0)
    return false;
  return result.followUps.every((each) => typeof each === 'string' || !['default', 'warning'].includes(each.kind));
}

/** A claim's questions have ids of their own, so that a command's answers show which kind it is about. */
export function toClaimQuestionId(id: string): string {
  return `${id}:claim`;
}
