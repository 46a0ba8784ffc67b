/**
 * The wording, for both languages, of the hazards that arise when statements that committed one by one share a
 * transaction: deadlocks, equal timestamps, and reads that miss the writes of concurrent requests. The
 * `transaction-rules/` of each language detect them. Parameters such as `read` and `write` are quoted code with its
 * place.
 */
import type { Choice } from '../../../core/outcome.js';
import type { Verdict } from '../verdict.js';

export const READ_COMMITTED =
  'The transaction is READ COMMITTED, so its reads see what others commit, as they do today. With binlog_format=STATEMENT every call would fail.';

/** A question with a single choice. `kind` is the first word of its id. */
export interface HazardQuestion {
  readonly kind: 'deadlock' | 'time' | 'isolation' | 'visibility';
  readonly text: string;
  readonly choice: Choice;
  /** Said in place of the question, where nothing in the service depends on the change. */
  readonly note?: string | undefined;
}

/** Asks the user about a hazard, or only tells them if it has a `note`. */
export function raiseHazard(verdict: Verdict, id: string, { text, choice, note }: HazardQuestion): void {
  if (note === undefined) verdict.ask(id, text, [choice]);
  else verdict.assume({ id, text, choices: [choice] }, choice.value, note);
}

export function toDeadlockQuestion(
  cause: string,
  { isSubscriber }: { readonly isSubscriber: boolean },
): HazardQuestion {
  const loss = isSubscriber
    ? 'Their messages are lost unless the broker delivers them again.'
    : 'Their callers get the error.';
  return {
    kind: 'deadlock',
    text: `${cause} May one of them fail?`,
    choice: {
      value: 'fail',
      text: `Of the calls that meet on the same rows, all but one can fail with a deadlock and roll back, and nothing retries them. ${loss}`,
    },
  };
}

export function toTimeQuestion(first: string, second: string, isOrdered: boolean): HazardQuestion {
  return {
    kind: 'time',
    note: isOrdered
      ? undefined
      : `${describePair(first, second)} several rows, which now get the same time from 'now()'. No code was found that orders them by time.`,
    text: `${describePair(first, second)} several rows of a table that takes a time from 'now()', which stands still in a transaction. May they have the same time?`,
    choice: {
      value: 'same',
      text: "A query that orders these rows by that time, or takes the latest, gets them in any order. A default of 'clock_timestamp()' would keep them apart.",
    },
  };
}

export function toIsolationQuestion(read: string, transaction: string): HazardQuestion {
  return {
    kind: 'isolation',
    text: `In one transaction, ${read} would miss what other calls have committed since an earlier read. May ${transaction} run at READ COMMITTED, too?`,
    choice: {
      value: 'read-committed',
      text: `${READ_COMMITTED} The code's own transaction loses its snapshot and its gap locks, so a row can appear between its check and its insert.`,
    },
  };
}

export function toVisibilityQuestion(write: string, read: string, isDecisive = true): HazardQuestion {
  return {
    kind: 'visibility',
    note: isDecisive
      ? undefined
      : `${read} sees the rows of concurrent calls only once those have committed. The handler does not check its write with that result.`,
    text: `${read} reads the table that ${write} has written. May it miss what other calls are writing at the same time?`,
    choice: {
      value: 'miss',
      text: "Two calls at once each see only their own write. A check for a duplicate or a limit lets both pass, and a total leaves out the other's row. A unique key, or a lock on a common row, would prevent that.",
    },
  };
}

export function describeOpposedUpdates(first: string, second: string): string {
  return `${describePair(first, second)} several rows of one table, which stay locked until the commit. Two calls that take them in opposite order deadlock.`;
}

export function describeChildBeforeParent(insert: string, update: string): string {
  return `If the row of ${insert} has a foreign key to that of ${update}, two calls at once deadlock, unless the update comes first.`;
}

function describePair(first: string, second: string): string {
  return first === second ? `${first} can write` : `${first} and ${second} write`;
}
